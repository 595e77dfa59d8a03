import { Cron } from 'croner'
import { expect, test } from 'vitest'
import { readObjects } from '../../../../support/pages/page.ts'

const HEALTHY_JOB_SECONDS = 45

// The shortest time for which a fetched token is valid. Only Google's cache outlives the pod of a Job.
test.each([
  ['rds', 15],
  ['azure', 60],
  ['cloud-sql', 4],
])('the %s CronJob replaces a token within %i minutes, even if one Job hangs', async (name, minutes) => {
  const [, { spec }] = await readObjects(`examples/admin-token/${name}.yaml`)
  const [first, second] = new Cron(spec.schedule, { timezone: 'UTC' }).nextRuns(2)
  const interval = (Number(second) - Number(first)) / 1000
  const lostTime = Math.max(interval, spec.jobTemplate.spec.activeDeadlineSeconds)
  expect(interval + lostTime + HEALTHY_JOB_SECONDS).toBeLessThan(minutes * 60)
})
