import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { GuardedFolder } from '../../stores/guarded-folder.js';
import { withFolder } from '../../testing/run-rkv.js';
import { checkOut } from './check-out.js';
import { git } from './git.js';
import { Repository } from './testing/repository.js';

test('the base has its own submodules and tags, runs no hook, and changes nothing in the repository', () =>
  withFolder(async (parent) => {
    const library = new Repository(join(parent, 'library'), { version: 'old' });
    const repository = new Repository(join(parent, 'a "b"'), { a: 'old' });
    repository.git('submodule', 'add', library.root, 'deps/the library');
    const commit = repository.commit({});
    repository.git('tag', '--annotate', '--message=release', 'v1');
    repository.write({
      'deps/the library/version': 'new',
      a: 'new',
      'hooks/post-checkout': '#!/bin/sh\nexit 1',
    });
    repository.git('-C', 'deps/the library', 'commit', '--all', '--message=new');
    repository.commit({});
    repository.git('config', 'core.hooksPath', join(repository.root, 'hooks'));
    const before = repository.gitFiles();
    // Git sets these when a hook runs rkv.
    vi.stubEnv('GIT_DIR', join(repository.root, '.git'));
    vi.stubEnv('GIT_INDEX_FILE', join(repository.root, '.git/index'));
    const folder = new GuardedFolder();
    try {
      const target = join(folder.path, 'base');
      await checkOut(
        { folder, signal: new AbortController().signal },
        { source: repository.root, commit, target },
      );
      expect(readFileSync(join(target, 'a'), 'utf8')).toBe('old');
      expect(readFileSync(join(target, 'deps/the library/version'), 'utf8')).toBe('old');
      expect(git(target, 'describe', '--dirty')).toBe('v1');
      git(target, 'branch', 'made-by-a-build');
      git(target, 'config', 'made.by', 'a build');
    } finally {
      vi.unstubAllEnvs();
      await folder.remove();
    }
    expect(repository.gitFiles()).toEqual(before);
  }));
