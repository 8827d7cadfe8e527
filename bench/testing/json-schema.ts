// Generates the JSON Schema that editors use for YAML and JSON configurations, through `"$schema"`.
import * as z from 'zod';
import { benchConfigSchema } from '../config/schema.js';

/**
 * Returns the content of rkv-bench.schema.json. rkv also accepts snake_case keys, but the schema does not
 * suggest them.
 */
export function benchJsonSchema(): Record<string, unknown> {
  return {
    ...z.toJSONSchema(benchConfigSchema, {
      io: 'input',
      unrepresentable: 'any',
      // A number may be written as a string such as `10k`. The schema's minimum and maximum do not apply to
      // strings.
      override: ({ jsonSchema }) => {
        if (jsonSchema.type === 'number' || jsonSchema.type === 'integer')
          Object.assign(jsonSchema, { type: [jsonSchema.type, 'string'] });
      },
    }),
    title: 'Configuration of rkv bench',
    description:
      'Every key is optional; without any, it is the tutorial’s benchmark. `rkv bench check FILE` finds what is wrong; `rkv bench list` names generators and drivers.',
  };
}
