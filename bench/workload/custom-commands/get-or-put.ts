// The `get_or_put` operation, also known as cache-aside: read a key, and write it if the read missed. Plans,
// results and recordings store this operation by name instead of as a list of steps, because steps cannot be
// conditional. This file has no runtime imports, so that load threads start quickly.

type PlannedStep = { operation: string } | { waitMs: number };

/** The fields of a planned operation that decide how it runs. */
interface PlannedOperation {
  name: string;
  operation?: string;
  steps?: readonly PlannedStep[];
  command?: unknown;
  isNative?: true;
}

export const getOrPut = 'get_or_put';

const getOrPutSteps: readonly PlannedStep[] = [{ operation: 'get' }, { operation: 'put' }];

/** Whether the load loop runs this operation as a get and a conditional put. */
export function isGetOrPut({ name, operation = name, steps, command, isNative }: PlannedOperation): boolean {
  return operation === getOrPut && steps === undefined && command === undefined && isNative !== true;
}

/** Returns the steps that an operation may run, or undefined if it is a single request. */
export function stepsOf(planned: PlannedOperation): readonly PlannedStep[] | undefined {
  return isGetOrPut(planned) ? getOrPutSteps : planned.steps;
}
