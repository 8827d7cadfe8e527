// Runs the Dockerfile's pruning step on a copy of the lock file, which tells what the image would keep.
import { execSync } from 'node:child_process';
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { withFolder } from '../../bench/testing/run-rkv.js';

test('the image keeps the client packages of the drivers, and no development tools', async () => {
  const dockerfile = readFileSync(new URL('Dockerfile', import.meta.url), 'utf8');
  const [, prune] = /^RUN npm run build && (.*npm prune.*)$/m.exec(dockerfile)!;
  await withFolder(async (folder) => {
    for (const file of ['package.json', 'package-lock.json', 'server/deploy/keep-clients.js'])
      cpSync(new URL(`../../${file}`, import.meta.url), join(folder, file));
    execSync(`${prune} --package-lock-only --offline`, { cwd: folder });
    const { packages } = JSON.parse(readFileSync(join(folder, 'package-lock.json'), 'utf8'));
    const isKept = (name: string) => !packages[`node_modules/${name}`].dev;
    const clients = ['pg', 'mysql2', '@nats-io/kv', '@grpc/grpc-js', '@grpc/proto-loader'];
    expect([...clients, 'typescript', 'vitest'].filter(isKept)).toEqual(clients);
  });
});
