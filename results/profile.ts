// The summary of a CPU profile in results.json and comparison.json. All times are nanoseconds per operation.
import * as z from 'zod';

const fileName = z.string().regex(/^profile[\w.-]*$/);

export const profileSchema = z.object({
  /** The flame graph is this name with `.png`. */
  name: fileName,
  /** The load's name in a suite. */
  load: z.string().optional(),
  /** `driver` is the load threads, which include an in-process store. */
  subject: z.enum(['store', 'driver']),
  /**
   * One side, or the baseline and a candidate. Empty if nothing could be profiled, and `notes` then says why.
   * `measured` describes the store and the load.
   */
  sides: z.array(
    z.object({ label: z.string(), ns: z.number(), folded: fileName, measured: z.string().optional() }),
  ),
  pairs: z.number().optional(),
  confidence: z.number().optional(),
  /** For one side, the costliest functions. For two, those that changed beyond the noise, largest increase first. */
  functions: z.array(
    z.object({
      name: z.string(),
      /** For a library's function: the program's own function that accounts for most of the time or the change. */
      caller: z.string().optional(),
      /** The time in the function itself, without the functions that it calls. */
      ns: z.number(),
      change: z.object({ ns: z.number(), low: z.number(), high: z.number() }).optional(),
    }),
  ),
  notes: z.array(z.string()),
});

export type Profile = z.infer<typeof profileSchema>;
export type ProfiledFunction = Profile['functions'][number];
