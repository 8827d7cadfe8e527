// Gives property tests a fixed seed, so that a test run depends only on the code. Set RKV_SEED to try other inputs.
import fc from 'fast-check';

fc.configureGlobal({ seed: Number(process.env.RKV_SEED ?? 20_260_101) });
