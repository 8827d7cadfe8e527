// Reads a configuration in YAML. It is loaded only for such a file, since the parser is large.
import { type Document, isScalar, parseDocument } from 'yaml';
import type { ConfigurationProblem } from '../configuration-error.js';
import type { BenchConfigInput } from '../schema.js';

interface YamlConfig {
  config: BenchConfigInput;
  problems: ConfigurationProblem[];
}

export function readYamlConfig(written: string, file: string): YamlConfig {
  // YAML ends a line with CR alone, too, and the parser does not.
  const text = written.replace(/\r\n?/g, '\n');
  const document = parseDocument(text, { prettyErrors: true, merge: true });
  const problems = document.errors.map(({ message, linePos }) => ({
    path: linePos === undefined ? file : `${file}, line ${linePos[0].line}, column ${linePos[0].col}`,
    message: `invalid YAML: ${yamlHint(text, linePos?.[0].line) ?? message.split('\n')[0]}`,
  }));
  if (problems.length > 0) return { config: {}, problems };
  // The limit refuses aliases that expand to a huge configuration.
  const config = (document.toJS({ maxAliasCount: 100 }) ?? {}) as BenchConfigInput;
  return {
    config: namesNullDriver(document) ? { ...config, driver: 'null' } : config,
    problems: [],
  };
}

/** Blanks that look right and are not, as in texts that were copied from a web page, are the cause of an error beside them. */
function yamlHint(text: string, line = 0): string | undefined {
  const lines = text.split('\n');
  const copied = lines.findIndex((one) => one.includes('\u00a0')) + 1;
  if (copied > 0) return `line ${copied} has a no-break space; write a plain one`;
  return /^ *\t/.test(lines[line - 1] ?? '') ? 'a tab begins the line; indent it with spaces' : undefined;
}

/** `driver: null` is the driver of that name; `driver:` alone is a mistake. */
function namesNullDriver(document: Document): boolean {
  const driver = document.get('driver', true);
  return isScalar(driver) && driver.value === null && driver.source === 'null';
}
