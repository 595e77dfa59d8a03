/** Checks that passwords are revoked at their expiry time (docs/people/offboarding-and-access-reviews.md) and that the sweep runs. */

import type { V1CronJob } from '@kubernetes/client-node'
import { findScheduleProblem, nextScheduled } from '../../controllers/logins/schedule.ts'
import { EXPIRY_SLACK_MS } from '../../src/client/verdict.ts'
import { shellWord } from '../../src/core/text.ts'
import { readExpiryTime, readMaxTtl } from '../../src/credentials/secret/expiry-time.ts'
import type { StoredSecret } from '../../src/k8s/objects.ts'
import { age, type ClusterReader } from '../shared/cluster/reader.ts'
import { type CheckResult, error, fine, warning } from './finding.ts'
import {
  change,
  type Installation,
  KUBECTL,
  mainContainer,
  NAMESPACE,
  restore,
  setting,
  toWorkload,
} from './installation.ts'
import { checkPods } from './pods.ts'
import { SERVING } from './serving.ts'
import type { Judged } from './verdicts.ts'

export async function checkExpiry(
  reader: ClusterReader,
  installation: Installation,
  secrets: readonly StoredSecret[],
) {
  const { name, knative } = installation
  const mode = setting(installation, 'MINTONCE_EXPIRY') ?? (knative ? 'off' : 'timer')
  const jobs = await reader.list('batch/v1/cronjobs', NAMESPACE)
  const [expiry, sweep] = ['mintonce-expiry', 'mintonce-sweep'].map((job) =>
    jobs.find(({ metadata }) => metadata?.name === job),
  )
  const found: CheckResult[] = []
  const wanted = knative ? 'tick' : 'timer'
  const turnOn = change(
    installation,
    [`env.MINTONCE_EXPIRY=${wanted}`],
    'set env',
    `MINTONCE_EXPIRY=${wanted}`,
  )
  const limited = secrets.filter((secret) => readExpiryTime(secret) ?? readMaxTtl(secret).seconds).length

  if (mode === 'off' && limited > 0)
    found.push(
      error(
        'ExpiryOff',
        name,
        `MINTONCE_EXPIRY is off, but accounts have an expiry time or a max-ttl: ${limited}`,
        turnOn,
      ),
    )
  else if (mode === 'tick' && !expiry) {
    const problem = 'MINTONCE_EXPIRY is tick, but the CronJob mintonce-expiry is missing'
    found.push(
      knative
        ? error('CronJobMissing', name, problem, restore(installation))
        : warning(
            'CronJobMissing',
            name,
            `${problem}: unless you send the tick yourself, no password expires`,
            turnOn,
          ),
    )
  } else if (!expiry) found.push(fine(`MINTONCE_EXPIRY=${mode}`))
  // The manifests that have the webhooks have the sweep too.
  if (!sweep && setting(installation, 'MINTONCE_ADMISSION_PORT'))
    found.push(
      warning(
        'CronJobMissing',
        'cronjob/mintonce-sweep',
        'is missing, so the Secrets of removed accounts stay',
        restore(installation),
      ),
    )
  for (const job of [expiry, sweep]) {
    if (job && knative) found.push(...checkImage(job, installation))
    if (job) found.push(...(await checkCronJob(reader, job)))
  }
  return found
}

/**
 * Warns if a CronJob and the mint service have different images. `kn service update`, or a patch for the Service,
 * leaves the CronJob with the old one.
 */
function checkImage({ metadata, spec }: V1CronJob, installation: Installation): readonly CheckResult[] {
  const job = toWorkload('cronjob', metadata, spec?.jobTemplate.spec?.template)
  const [own, wanted] = [mainContainer(job), mainContainer(installation)]
  if (!own || !wanted?.image || own.image === wanted.image) return []
  return [
    warning(
      'ImageDiffers',
      job.name,
      `it has the image ${own.image}, but ${installation.name} has ${wanted.image}, so its runs may fail or follow another version`,
      `${KUBECTL} set image ${job.name} ${shellWord(`${own.name}=${wanted.image}`)} # and in your overlay`,
    ),
  ]
}

async function checkCronJob(
  reader: ClusterReader,
  { metadata, spec, status }: V1CronJob,
): Promise<readonly CheckResult[]> {
  const workload = toWorkload('cronjob', metadata, spec?.jobTemplate.spec?.template)
  const { name } = workload
  if (spec?.suspend && metadata?.name === 'mintonce-sweep')
    return [warning('Suspended', name, 'is suspended', 'resume it once no backup or restore is under way')]
  if (spec?.suspend)
    return [
      error('Suspended', name, 'is suspended', `${KUBECTL} patch ${name} -p '{"spec":{"suspend":false}}'`),
    ]
  const { lastScheduleTime, lastSuccessfulTime, active = [] } = status ?? {}
  const since = Date.now() - age(lastSuccessfulTime ?? metadata?.creationTimestamp)
  const due = findScheduleProblem(spec) ? undefined : nextScheduled(spec, since)
  const hasFailed = active.length === 0 && age(lastScheduleTime) < age(lastSuccessfulTime) - 1000
  if (!hasFailed && Date.now() < (due ?? Number.POSITIVE_INFINITY) + EXPIRY_SLACK_MS) return [fine(name)]
  const causes = (await checkPods(reader, workload)).filter(({ level }) => level === 'error')
  if (causes.length > 0) return causes
  const problem = `${hasFailed ? 'its last run failed' : 'it is late'}; the last success: ${lastSuccessfulTime ?? 'never'}`
  return [error('CronJobFailing', name, problem, `${KUBECTL} describe ${name}`, ['rights', 'network'])]
}

/** Only an AccountSet reports that an end date has been applied. Without `hasSets`, the check is limited to TTLs. */
export const checkOverdue = (accounts: readonly Judged[], hasSets: boolean): readonly CheckResult[] =>
  accounts.flatMap(({ secret, view, verdict }) => {
    if (verdict.reason !== 'Overdue' || !(hasSets || readExpiryTime(secret) === verdict.end)) return []
    const { name, namespace } = view.metadata
    const problem = `its password should have expired at ${verdict.end}, but may still work`
    const remedy = `kubectl revoke -n ${namespace} ${name}`
    return error('Overdue', `credential/${name} in ${namespace}`, problem, remedy, [
      ...SERVING,
      'api',
      'namespaces',
      'expiry',
    ])
  })
