// A Vitest setup file. A failed test must not leave an rkv process behind.
import { afterAll } from 'vitest';
import { killLeftovers } from '../bench/testing/run-rkv.js';

afterAll(killLeftovers);
