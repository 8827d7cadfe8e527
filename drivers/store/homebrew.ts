// Finds programs of Homebrew formulas that are not linked into PATH, which is the rule for versions such as postgresql@18.
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

const usualPrefixes = ['/opt/homebrew', '/usr/local', '/home/linuxbrew/.linuxbrew'];

/** Returns the places where the formula may have the program: the unversioned formula, then the newest version first. */
export function inHomebrew(formula: string, program: string): string[] {
  const { HOMEBREW_PREFIX } = process.env;
  return (HOMEBREW_PREFIX ? [HOMEBREW_PREFIX] : usualPrefixes).flatMap((prefix) => {
    const versions = newestFirst(join(prefix, 'opt')).filter((name) => name.startsWith(`${formula}@`));
    return [formula, ...versions].map((name) => join(prefix, 'opt', name, 'bin', program));
  });
}

/** Lists a folder whose entries end in a version. A missing folder is empty. */
export function newestFirst(folder: string): string[] {
  const names = existsSync(folder) ? readdirSync(folder) : [];
  return names.sort((a, b) => b.localeCompare(a, 'en', { numeric: true }));
}
