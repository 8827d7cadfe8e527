// Splits the value of `--endpoint` at its commas. A comma in the password, path or parameters of a URL belongs to that URL.

const beginsEndpoint = /^\s*(?:[a-z][\w+.-]*:\/|unix:|(?:\[[^\]]*\]|[\w.-]+):\d+\s*(?:,|$))/i;

export function endpointsOf(text: string): string[] {
  const pieces = text.split(',');
  const endpoints: string[] = [];
  for (const [index, piece] of pieces.entries()) {
    const last = endpoints.at(-1);
    if (last !== undefined && continues(last, pieces.slice(index).join(',')))
      endpoints[endpoints.length - 1] = `${last},${piece}`;
    else endpoints.push(piece);
  }
  return endpoints;
}

function continues(before: string, rest: string): boolean {
  const [, behindScheme] = /:\/\/(.*)/s.exec(before) ?? [];
  if (behindScheme === undefined) return false;
  const isInLogin = !behindScheme.includes('@') && /^[^/]*@/.test(rest);
  return isInLogin || (/[/?]/.test(behindScheme) && !beginsEndpoint.test(rest));
}
