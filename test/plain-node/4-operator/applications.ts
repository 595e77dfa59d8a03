/** Small applications with real pods for the tests of `Degraded`. Each has its own namespace, Login and database. */
import { setTimeout as sleep } from 'node:timers/promises'
import { expect } from 'vitest'
import type { Anything } from '../../support/kube.ts'
import { apply, get, kubectl, retry } from '../../support/node/cluster.ts'
import { removeExamples } from '../../support/node/logins.ts'
import { messageOf } from '../../support/node/remedies.ts'
import { command, succeed } from '../../support/processes/command.ts'
import { openAfterReadme, withOperator } from '../states.ts'

const LABEL = 'degraded-test'
const API_VERSION = 'delivery.credentials.cozystack.io/v1alpha1'
export const NO_RESTART = { restart: false, overlapSeconds: 5 }
/** An outage is reported within this time, so one that is still absent is not coming. */
export const REPORT_MS = 60_000

export async function startDatabase(): Promise<void> {
  await removeExamples()
  await withOperator()
  const page = await openAfterReadme('docs/getting-started/quick-start.md')
  await page.run('#tutorial-deploy', '#tutorial-start').finally(page.remove)
  await kubectl('delete namespace shop --wait=false')
}

export async function removeApplications(): Promise<void> {
  await kubectl(`delete namespaces --wait=false -l ${LABEL}`)
  await removeExamples()
}

export const LOG_IN = 'psql "$URL" -Atc "select session_user"'
export const SERVE = `while :; do ${LOG_IN} && touch /tmp/ready || rm -f /tmp/ready; sleep 3; done`
export const env = [{ name: 'URL', valueFrom: { secretKeyRef: { name: 'orders', key: 'uri' } } }]
export const readinessProbe = {
  exec: { command: ['test', '-e', '/tmp/ready'] },
  periodSeconds: 3,
  timeoutSeconds: 30,
}

export const container = (name: string, script: string, more: object = { env }) => ({
  name,
  image: 'docker.io/library/postgres:18',
  command: ['sh', '-c', script],
  ...more,
})
export const MIGRATION = { initContainers: [container('migrate', LOG_IN)] }

export function deployment(
  pod: object = { containers: [container('app', SERVE, { env, readinessProbe })] },
  more: object = {},
) {
  const labels = { app: 'web' }
  const template = { metadata: { labels }, spec: { terminationGracePeriodSeconds: 1, ...pod } }
  const spec = { strategy: { type: 'Recreate' }, selector: { matchLabels: labels }, template, ...more }
  return { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'web' }, spec }
}

export async function deploy(namespace: string, workload: object, { users = 2, ...spec }: Anything = {}) {
  const { server } = (await get('-n db accountset orders')).spec
  const names = (users === 1 ? ['web'] : ['web-a', 'web-b']).map((name) => `${namespace}.${name}`)
  const account = {
    name: 'web',
    username: namespace,
    users,
    access: 'owner',
    deliverTo: `${namespace}/orders`,
  }
  await apply([
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace, labels: { [LABEL]: 'true' } } },
    {
      apiVersion: API_VERSION,
      kind: 'AccountSet',
      metadata: { namespace: 'db', name: namespace },
      // These pods mount no CA.
      spec: {
        server: { ...server, database: namespace, clientTLS: { mode: 'require' } },
        accounts: [account],
      },
    },
    {
      apiVersion: API_VERSION,
      kind: 'Login',
      metadata: { namespace, name: 'orders' },
      spec: { credentials: { namespace: 'db', names }, ...spec },
    },
  ])
  const login = `-n ${namespace} login/orders`
  await messageOf(login, { type: 'Ready', status: 'True' })
  await apply([workload], `--namespace=${namespace}`)
  const run = (line: string, ...more: string[]) => kubectl(`-n ${namespace} ${line}`, ...more)
  await retry(() => run('wait --for=condition=Ready --timeout=20s pods --all'))
  // Kubernetes records times in seconds, so a pod from the second of a delivery may have either password.
  await sleep(2000)

  const readStatus = async () => (await get(login)).status
  const readDegraded = async () =>
    (await readStatus()).conditions.find(({ type }: Anything) => type === 'Degraded')
  return {
    login,
    run,
    readStatus,
    readDegraded,
    rotate: (...flags: string[]) => succeed('mintonce', ['rotate', 'orders', '-n', namespace, ...flags]),
    awaitDegraded: (reason: string) => messageOf(login, { type: 'Degraded', status: 'True', reason }),
    awaitHealthy: () =>
      retry(async () => {
        const { conditions, restarts } = await readStatus()
        expect([conditions.find(({ type }: Anything) => type === 'Degraded'), restarts]).toEqual([
          undefined,
          undefined,
        ])
      }, 3000),
    awaitLog: (text: string) =>
      retry(async () => expect(await run('logs deployment/web -c app --tail=2')).toContain(text), 3000),
    /** Every reason that `Degraded` has ever had. Each one causes an Event. */
    async listReasons(): Promise<readonly string[]> {
      const { items } = await get(`-n ${namespace} events --field-selector involvedObject.kind=Login`)
      const reasons = new Set<string>(items.map(({ reason }: Anything) => reason))
      return [...reasons].filter((reason) => /LockedOut|WorkloadDown|Unready/.test(reason))
    },
    async runDoctor(): Promise<readonly Anything[]> {
      const { findings } = JSON.parse((await command('mintonce', ['doctor', '-o', 'json'])).stdout)
      return findings.filter(
        ({ object, problem }: Anything) =>
          object === `login/orders in ${namespace}` && problem.startsWith('Degraded'),
      )
    },
  }
}

export const follow = (message: string) => succeed('sh', ['-c', message.split(' run: ').at(-1) ?? ''])
