// What a reply that is no success says, in one sentence for people: a redirect and where it leads, the title of a page that a
// proxy or a login sends in place of a value, or the text of the error.

interface Reply {
  readonly status: number;
  readonly isHtml: boolean;
  readonly location: string;
}

const textMax = 200;
const hints: Readonly<Record<number, string>> = {
  401: '; set --user and --password-file',
  407: '; a proxy wants a login',
};

/** `text` is the beginning of the body. */
export function describeReply({ status, isHtml, location }: Reply, text: string): string {
  // Without its query, which may have a token.
  if (location !== '')
    return `status ${status}: a redirect to ${location.replace(/[?#].*/s, '')}; name that address with --endpoint`;
  const hint = hints[status] ?? '';
  if (isHtml || /^\s*<(?:!doctype html|html)/i.test(text)) {
    const page = isLoginPage(text) ? 'a login page' : 'a page in HTML';
    const [, title = ''] = /<title[^>]*>([^<]*)/i.exec(text) ?? [];
    const shown = oneLine(title);
    return `status ${status}: ${page}${shown === '' ? '' : `, "${shown}"`}, and no value${hint}`;
  }
  const shown = oneLine(text);
  return `status ${status}${shown === '' ? '' : `: ${shown}`}${hint}`;
}

/** Whether a page in HTML asks for a password. */
export function isLoginPage(text: string): boolean {
  return /<input[^>]{0,1000}\btype\s*=\s*["']?password/i.test(text);
}

function oneLine(text: string): string {
  const line = text.replace(/\s+/g, ' ').trim();
  return line.length > textMax ? `${line.slice(0, textMax)}...` : line;
}
