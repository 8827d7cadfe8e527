/** Explains why a file could not be written. Rethrows anything that is not a file system error. */
export function reasonOfFailure(error: unknown): string {
  const code = error instanceof Error && 'code' in error ? String(error.code) : '';
  if (code === 'ENOSPC') return 'the disk is full';
  if (code === 'EDQUOT') return 'the disk quota is exceeded';
  if (!/^E[A-Z0-9]+$/.test(code)) throw error;
  return (error as Error).message;
}
