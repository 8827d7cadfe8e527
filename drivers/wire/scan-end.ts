import type { DriverOptions } from '../../bench/config/driver.js';
import { endOfPrefix } from '../key-value.js';

/** Returns the first key that a scan must not read, or undefined if the run has no key prefix. */
export function scanEnd({ keyPrefix = '' }: DriverOptions): Buffer | undefined {
  return endOfPrefix(Buffer.from(keyPrefix));
}
