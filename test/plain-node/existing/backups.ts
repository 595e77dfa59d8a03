/** Runs the Jobs of the chart's backup CronJob. */
import { setTimeout as sleep } from 'node:timers/promises'
import { get, kubectl, retry } from '../../support/node/cluster.ts'

const PAUSE_MS = 2000

let count = 0

/** Returns the user that has made a complete dump with rows in it. For any other outcome, returns the Job's log. */
export async function backUp(cronJob: string): Promise<string> {
  const job = `${cronJob}-${++count}`
  await kubectl(`-n shop create job ${job} --from=cronjob/${cronJob}`)
  const hasSucceeded = await retry(async () => {
    const [pod] = (await get(`-n shop pods -l job-name=${job}`)).items
    if (!['Succeeded', 'Failed'].includes(pod?.status.phase)) throw new Error(`the Job ${job} has not ended`)
    return pod.status.phase === 'Succeeded'
  })
  const log = await kubectl(`-n shop logs job/${job}`)
  const hasRows = /^COPY public\.notes_note .*\n1\t/m.test(log)
  return hasSucceeded && hasRows ? log.slice(0, log.indexOf('\n')) : log
}

/** Runs one backup after another until `work` has ended, and then one more. Returns their results in order. */
export async function duringBackups(cronJob: string, work: () => Promise<void>): Promise<readonly string[]> {
  const results: string[] = []
  let isDone = false
  async function keepBackingUp(): Promise<void> {
    while (!isDone) {
      results.push(await backUp(cronJob).catch(String))
      await sleep(PAUSE_MS)
    }
  }
  const backups = keepBackingUp()
  try {
    await work()
  } finally {
    isDone = true
    await backups
  }
  return [...results, await backUp(cronJob)]
}
