/** Puts a scrape and the reference's table of metrics into one form, `NAME TYPE`, so that a test can compare them. */
import { METRICS } from '../../../dev/reference/tables/metrics.ts'

export const metricsIn = (scrape: string): readonly string[] =>
  (scrape.match(/(?<=^# TYPE )mintonce.*/gm) ?? []).toSorted()

export const describedMetrics = (program: keyof typeof METRICS): readonly string[] =>
  Object.entries(METRICS[program])
    .map(([name, { type }]) => `${name} ${type}`)
    .toSorted()
