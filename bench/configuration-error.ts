// The error for a wrong configuration, with all of its problems, and the search for the name that a user meant. It is thrown
// before anything is started; the exit code is 3.
import { RkvError } from '../platform/rkv-error.js';

export interface ConfigurationProblem {
  /** The key or flag, for example `duration` or `operations.get`. Empty when it concerns the whole. */
  path: string;
  message: string;
  /** The value there, a description of right ones, and the most similar known name, where there are any. */
  found?: string;
  expected?: string;
  nearest?: string;
}

export class ConfigurationError extends RkvError {
  override readonly name = 'ConfigurationError';
  readonly problems: readonly ConfigurationProblem[];

  constructor(problems: readonly ConfigurationProblem[] | string) {
    const list = typeof problems === 'string' ? [{ path: '', message: problems }] : problems;
    super(list.map(describe).join('\n'));
    this.problems = list;
  }
}

function describe(problem: ConfigurationProblem): string {
  return problem.path === '' ? problem.message : `${problem.path}: ${problem.message}`;
}
