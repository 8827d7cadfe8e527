// Turns a TypeScript module that a user wrote into JavaScript that this version of Node.js runs. Types are removed, not
// checked. Every statement stays on its line, so a stack trace names the lines of the user's file.
//
// The build bundles Babel into this module: users of the package install neither Babel nor another compiler.
import { type NodePath, type Plugin, transformSync, types } from '@babel/core';
import decorators from '@babel/plugin-proposal-decorators';
import explicitResourceManagement from '@babel/plugin-transform-explicit-resource-management';
import commonJs from '@babel/plugin-transform-modules-commonjs';
import typescript from '@babel/plugin-transform-typescript';
import type { ModuleFormat } from './typescript-files.js';

/** Throws a SyntaxError that names the file, the line and the column. */
export function compileTypeScript(source: string, file: string, format: ModuleFormat): string {
  try {
    return transformSync(source, {
      filename: file,
      babelrc: false,
      configFile: false,
      browserslistConfigFile: false,
      compact: false,
      // `readableError` reads the excerpt.
      highlightCode: false,
      retainLines: true,
      sourceType: 'module',
      plugins: [
        [decorators, { version: '2023-11' }],
        [typescript, { allowDeclareFields: true, isTSX: file.endsWith('x') }],
        explicitResourceManagement,
        ...(format === 'commonjs' ? [importMeta, refuseTopLevelAwait, commonJs] : []),
      ],
    }).code;
  } catch (error) {
    throw readableError(error as Error & { loc?: { line: number; column: number } }, file);
  }
}

/** A CommonJS module has no `import.meta`, but a user's file may be one only because no package.json is near it. */
function importMeta(): Plugin {
  const replacement = `{ url: require('node:url').pathToFileURL(__filename).href, filename: __filename, dirname: __dirname }`;
  return {
    visitor: {
      MetaProperty(path) {
        if (path.node.meta.name === 'import') path.replaceWith(types.identifier(`(${replacement})`));
      },
    },
  };
}

/** Node.js would advise import(), which is no help to the author of the file. */
function refuseTopLevelAwait(): Plugin {
  const refuse = (path: NodePath): void => {
    if (path.getFunctionParent() !== null) return;
    throw path.buildCodeFrameError(
      'await at the top level needs an ES module; let the file end in .mts, or put "type": "module" into package.json',
    );
  };
  return {
    visitor: {
      AwaitExpression: refuse,
      ForOfStatement(path) {
        if (path.node.await) refuse(path);
      },
    },
  };
}

/** Babel's message has the file, the mistake, the position for some mistakes only, and an excerpt with the line marked. */
function readableError(error: Error & { loc?: { line: number; column: number } }, file: string): Error {
  const [, mistake] = /^.*?: (.*?)(?: \(\d+:\d+\))?$/m.exec(error.message) ?? [];
  const line = error.loc?.line ?? /^> *(\d+) \|/m.exec(error.message)?.[1];
  if (mistake === undefined || line === undefined) return error;
  const column = error.loc === undefined ? '' : `:${error.loc.column + 1}`;
  return new SyntaxError(`${mistake} (${file}:${line}${column})`);
}
