import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import type { Anything } from '../support/kube.ts'
import {
  CREDENTIALS,
  get,
  inToolbox,
  kubectl,
  logsIn,
  mint,
  retry,
  rolledOut,
  TENANT,
} from '../support/node/cluster.ts'
import { API_PODS, installApiService, open, prepareApiService, uninstall } from '../support/node/install.ts'
import { succeed } from '../support/processes/command.ts'
import { failuresDuring } from './stream.ts'

beforeAll(async () => {
  const page = await prepareApiService()
  await installApiService(page).finally(page.remove)
  await logsIn('web', await mint('postgres-orders.web'))
})
afterAll(() => uninstall('deploy/apiserver'))

const underMints = async (disruption: () => Promise<unknown>) =>
  failuresDuring(
    `https://kubernetes.default.svc${CREDENTIALS}`,
    await kubectl(`-n ${TENANT} create token pipeline`),
    disruption,
  )

const pods = async (): Promise<readonly Anything[]> => (await get(API_PODS)).items
const gone = ({ metadata }: Anything) =>
  kubectl(`-n mintonce wait --for=delete --timeout=2m pod/${metadata.name}`)
const containerOf = async ({ metadata }: Anything) =>
  (await get(`-n mintonce pod ${metadata.name}`)).status.containerStatuses[0]

/** kube-apiserver sends nearly everything to one pod: that is the one to take away. */
const busyPod = () =>
  retry(async () => {
    for (const pod of await pods()) {
      if ((await kubectl(`-n mintonce logs --since=2s ${pod.metadata.name}`)).includes('"Mint"')) return pod
    }
    throw new Error('no pod mints')
  })

test('a rolling update loses no responses', async () => {
  const page = await open('docs/platform/installing-on-a-platform.md')
  onTestFinished(page.remove)
  const failures = await underMints(async () => {
    const old = await pods()
    await kubectl('-n mintonce rollout restart deployment/mintonce-apiserver')
    await page.run('#platform-rollout')
    await Promise.all(old.map(gone))
  })
  expect(failures).toEqual([])
})

test('an eviction loses no responses', async () => {
  const failures = await underMints(async () => {
    const pod = await busyPod()
    const { name } = pod.metadata
    const stdin = JSON.stringify({ apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } })
    await succeed(
      'kubectl',
      ['create', '--raw', `/api/v1/namespaces/mintonce/pods/${name}/eviction`, '-f', '-'],
      { stdin },
    )
    await gone(pod)
    await rolledOut('mintonce')
  })
  expect(failures).toEqual([])
})

test('after SIGKILL, calls to that pod fail with 503, and every password that was shown is stored', async () => {
  const failures = await underMints(async () => {
    const pod = await busyPod()
    const [, id] = (await containerOf(pod)).containerID.split('://')
    await inToolbox('node', 'bash', '-c', 'kill -KILL $(grep -ls "$0" /proc/[0-9]*/cgroup | cut -d/ -f3)', id)
    await retry(async () => expect(await containerOf(pod)).toMatchObject({ restartCount: 1, ready: true }))
  })
  expect(failures.filter(({ code }) => code !== 503)).toEqual([])
})

test('request bodies from unauthenticated callers cannot get a pod OOM-killed', async () => {
  const [pod] = await pods()
  const before = await containerOf(pod)
  // Memory that one round leaves behind counts in the next.
  for (let round = 0; round < 3; round += 1) {
    const [, reviews, calls] = JSON.parse(
      await inToolbox('node', 'node', '/toolbox/overload.ts', pod.status.podIP, CREDENTIALS),
    )
    expect(Object.keys(calls)).not.toEqual([])
    // On a busy machine, the reviews run out of time before they fill the port's memory.
    expect(Object.keys(reviews)).toContainEqual(expect.stringMatching(/^(429|504)$/))
  }
  await logsIn('web', await retry(() => mint('postgres-orders.web')))
  expect((await containerOf(pod)).state).toEqual(before.state)
})
