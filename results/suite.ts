// The format of suite.json: a suite of loads on one store, or on a baseline and a candidate.
import * as z from 'zod';
import { conclusionSchema, outcomeSchema } from './checks.js';
import { profileSchema } from './profile.js';

export const suiteFileName = 'suite.json';

const suiteMetricSchema = z.object({
  metric: z.string(),
  /** The geometric mean of each side, in the metric's unit. */
  values: z.array(z.number()),
  /** Omitted for one store. The interval is that of this effect alone, and is null while there are too few pairs. */
  change: z
    .object({
      effect: z.number(),
      interval: z.object({ low: z.number(), high: z.number() }).nullable(),
      outcome: outcomeSchema,
    })
    .optional(),
});
export type SuiteMetric = z.infer<typeof suiteMetricSchema>;

/** In the order of the report. `broken` fails for errors or for returning less, and `measured` is for one store. */
export const loadStates = [
  'broken',
  'worse',
  'undecided',
  'better',
  'passed',
  'measured',
  'skipped',
] as const;

const loadReportSchema = z.object({
  name: z.string(),
  /** The keys, values and concurrency, such as `1,000 keys, pipeline of 32`. */
  shape: z.string(),
  state: z.enum(loadStates),
  /** Set if the metrics do not explain the state. */
  reason: z.string().optional(),
  pairs: z.number().int(),
  /** The metric that decided comes first. */
  metrics: z.array(suiteMetricSchema),
});
export type LoadReport = z.infer<typeof loadReportSchema>;

export const suiteReportSchema = z.object({
  suite: z.string(),
  /** The baseline comes first. */
  sides: z.array(z.object({ label: z.string(), version: z.string().nullable(), started: z.boolean() })),
  confidence: z.number(),
  tolerance: z.number().nullable(),
  seconds: z.number(),
  /** The worst load comes first. */
  loads: z.array(loadReportSchema),
  /** The redacted command line that repeats one load, if its name is appended. */
  repeat: z.string(),
  cautions: z.array(z.string()).optional(),
  conclusion: conclusionSchema,
  profiles: z.array(profileSchema).optional(),
});
export type SuiteReport = z.infer<typeof suiteReportSchema>;
