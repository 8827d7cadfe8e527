// Creates DOM elements. Strings always become text nodes, so names of runs, operations and stores cannot
// inject markup.

type Child = Node | string | null;

/**
 * `properties` may hold DOM properties such as `className` and `onclick`, and `aria-*` and `data-*`
 * attributes.
 */
export function element<Tag extends keyof HTMLElementTagNameMap>(
  tag: Tag,
  properties: Partial<HTMLElementTagNameMap[Tag]> & Record<`${'aria' | 'data'}-${string}`, string> = {},
  ...children: readonly Child[]
): HTMLElementTagNameMap[Tag] {
  const made = document.createElement(tag);
  for (const [name, value] of Object.entries(properties)) {
    if (/^(aria|data)-/.test(name)) made.setAttribute(name, String(value));
    else Object.assign(made, { [name]: value });
  }
  made.append(...children.filter((child) => child !== null));
  return made;
}
