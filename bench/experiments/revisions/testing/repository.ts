// Builds Git repositories for the tests of `--base`.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { lstatSync, mkdirSync, readdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

const settings = [
  'user.name=a',
  'user.email=a@example.com',
  'commit.gpgsign=false',
  'protocol.file.allow=always',
];

export class Repository {
  readonly root: string;

  /** Commits the files on the branch `main`. */
  constructor(folder: string, files: Readonly<Record<string, string>>) {
    mkdirSync(folder, { recursive: true });
    this.root = realpathSync(folder);
    this.git('init', '--quiet', '--initial-branch=main');
    this.commit(files);
  }

  git(...args: string[]): string {
    const words = [...settings.flatMap((setting) => ['-c', setting]), ...args];
    return execFileSync('git', words, { cwd: this.root, encoding: 'utf8', stdio: 'pipe' }).trim();
  }

  write(files: Readonly<Record<string, string>>): void {
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join(this.root, name)), { recursive: true });
      writeFileSync(join(this.root, name), text, { mode: text.startsWith('#!') ? 0o755 : 0o644 });
    }
  }

  /** Returns the commit. */
  commit(files: Readonly<Record<string, string>>): string {
    this.write(files);
    this.git('add', '--all');
    this.git('commit', '--quiet', '--allow-empty', '--message=change');
    return this.git('rev-parse', 'HEAD');
  }

  /** Lists every file in `.git` with a hash of its contents. */
  gitFiles(): string[] {
    const folder = join(this.root, '.git');
    return readdirSync(folder, { recursive: true, encoding: 'utf8' })
      .filter((name) => lstatSync(join(folder, name)).isFile())
      .map(
        (name) =>
          `${name} ${createHash('sha1')
            .update(readFileSync(join(folder, name)))
            .digest('hex')}`,
      )
      .sort();
  }
}
