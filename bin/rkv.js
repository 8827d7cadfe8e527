#!/usr/bin/env node
// Starts the compiled bin/main.ts. This file is plain JavaScript because npm links it before the first build.
import { existsSync } from 'node:fs';

const main = new URL('../dist/bin/main.js', import.meta.url);

if (existsSync(main)) {
  await import(main.href);
} else {
  console.error('rkv: The sources are not compiled. Run "npm ci" or "npm run build" in the rkv folder.');
  process.exitCode = 2;
}
