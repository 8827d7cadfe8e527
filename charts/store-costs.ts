// The store's costs for a report. Thresholds and sweeps use the same metrics, so the numbers agree everywhere.
import { formatMetric, type Metric, metricValue, parseMetric } from '../bench/statistics/index.js';
import type { Results } from '../results/schema.js';
import { details, type Fact } from '../results/text/report-model.js';

const costMetrics = {
  store_cpu_us_per_op: 'CPU time per operation',
  store_bytes_per_key: 'Memory per key',
  hit_ratio: 'Hit ratio',
};

export function storeCosts(results: Results): Fact[] {
  if (results.store === undefined) return [];
  return details(
    Object.entries(costMetrics).map(([name, title]) => {
      const metric = parseMetric(name) as Metric;
      const value = metricValue(results, metric);
      return [title, typeof value === 'number' ? formatMetric(value, metric.statistic) : undefined];
    }),
  );
}
