// Types of the parts of Babel that compile-typescript.ts uses: the packages come without any.

declare module '@babel/core' {
  export interface NodePath {
    node: { meta: { name: string }; await?: boolean };
    getFunctionParent(): NodePath | null;
    buildCodeFrameError(message: string): Error;
    replaceWith(node: object): void;
  }

  export interface Plugin {
    visitor: Readonly<Record<string, (path: NodePath) => void>>;
  }

  /** Throws an Error whose message has an excerpt of the code; `loc` is there if the code cannot be parsed. */
  export function transformSync(source: string, options: object): { code: string };

  export const types: { identifier(name: string): object };
}

declare module '@babel/plugin-*' {
  const plugin: object;
  export default plugin;
}
