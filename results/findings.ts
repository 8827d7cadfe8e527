// comparison.json and search.json, the reports of `rkv bench compare` and `rkv bench search`: the parts that charts draw.
import * as z from 'zod';

/** An end of an interval. null stands for infinity, which JSON does not have. */
const intervalEnd = z.number().nullable();

export const comparisonReportSchema = z.object({
  design: z.enum(['pairs', 'groups', 'single']),
  confidence: z.number(),
  baseline: z.object({ label: z.string(), runs: z.number().int() }),
  sides: z.array(
    z.object({
      label: z.string(),
      runs: z.number().int(),
      metrics: z.array(
        z.object({
          metric: z.string(),
          /** The metric of the baseline, and of this side. */
          a: z.number(),
          b: z.number(),
          /** (b - a) / a. */
          effect: z.number(),
          interval: z.object({ low: intervalEnd, high: intervalEnd }),
          finding: z.enum(['better', 'worse', 'no difference seen', 'unknown']),
        }),
      ),
    }),
  ),
  /** The typical difference between two runs of the baseline, as a share. */
  noise: z.array(z.object({ metric: z.string(), typical: z.number() })),
});
export type ComparisonRecord = z.infer<typeof comparisonReportSchema>;

export const searchReportSchema = z.object({
  /** The service level: thresholds such as `p99 < 2ms`. */
  slo: z.array(z.string()),
  /** Of the interval, for example 0.95. */
  confidence: z.number(),
  trials: z.array(
    z.object({
      /** Offered operations per second. */
      rate: z.number(),
      /** Successful operations per second. */
      achieved: z.number(),
      passed: z.boolean(),
      p50Ms: z.number().nullable(),
      p99Ms: z.number().nullable(),
      generatorBound: z.boolean(),
      /** The latencies that the service level bounds; absent in searches of older versions. */
      levels: z
        .array(z.object({ metric: z.string(), valueMs: z.number().nullable(), boundMs: z.number() }))
        .optional(),
    }),
  ),
  /** Why the search ended, the highest rate that holds, and the lowest that does not. */
  end: z.object({ kind: z.string(), holds: z.number().optional(), fails: z.number().optional() }).optional(),
  /** The rate at which half of the trials pass. */
  capacity: z
    .object({ rate: z.number(), interval: z.object({ low: z.number(), high: z.number() }) })
    .optional(),
});
export type SearchRecord = z.infer<typeof searchReportSchema>;
export type TrialRecord = SearchRecord['trials'][number];
