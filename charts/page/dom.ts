// Creates DOM elements. Strings always become text nodes, so names of runs, operations and stores cannot
// inject markup.

type Child = Node | string | null;

/**
 * `properties` may hold DOM properties such as `className` and `onclick`, and attributes such as
 * `aria-label`.
 */
export function element<Tag extends keyof HTMLElementTagNameMap>(
  tag: Tag,
  properties: Partial<HTMLElementTagNameMap[Tag]> & Record<`aria-${string}`, string> = {},
  ...children: readonly Child[]
): HTMLElementTagNameMap[Tag] {
  const made = document.createElement(tag);
  for (const [name, value] of Object.entries(properties)) {
    if (name.startsWith('aria-')) made.setAttribute(name, String(value));
    else Object.assign(made, { [name]: value });
  }
  made.append(...children.filter((child) => child !== null));
  return made;
}
