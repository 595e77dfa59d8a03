/**
 * A real Prometheus scrapes the controllers of `knative/complete` as `knative/monitoring` tells it to. The mint service is
 * scaled to zero throughout. The tests build on each other.
 */
import { rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { definitionsAreServed } from '../support/control-plane/established.ts'
import { buildOverlay, objectsIn } from '../support/control-plane/shipped.ts'
import { type ControlPlane, startControlPlane } from '../support/control-plane/start.ts'
import type { Anything } from '../support/kube.ts'
import { serve } from '../support/network/loopback.ts'
import { type Running, startProgram } from '../support/processes/program.ts'
import { builtFile } from '../support/tools/own-build.ts'
import { installPrometheus, jobsIn, ofKind, type Prometheus, startPrometheus } from './prometheus.ts'

const OPERATOR = 'mintonce-operator'
const LOGINS = 'mintonce-logins'
const OPERATOR_DOWN = ['MintonceOperatorDown is firing']

const running = new AsyncDisposableStack()
let plane: ControlPlane
let objects: readonly Anything[]
let prometheus: Prometheus

const targetsFile = (deployment: string) => join(plane.folder, `${deployment}.json`)

/** Stands in for the endpoints of a Service, which list a pod for as long as it exists, even if it has crashed. */
async function setEndpoints(deployment: string, targets: readonly string[]): Promise<void> {
  const file = targetsFile(deployment)
  await writeFile(`${file}.new`, JSON.stringify([{ targets }]))
  await rename(`${file}.new`, file)
}

/** Runs the command of a Deployment. `flags` replace the values that apply only in a pod. */
async function startPod(deployment: string, flags: readonly string[] = []): Promise<Running> {
  const { spec } = ofKind(objects, 'Deployment').find(({ metadata }) => metadata.name === deployment)
  const [{ command, args, ports }] = spec.template.spec.containers
  expect(args).toContain(`--port=${ports[0].containerPort}`)
  const local = [`--kubeconfig=${plane.kubeconfig}`, '--port=0', ...flags]
  const pod = await startProgram(
    [process.execPath, await builtFile('cli.js'), command.at(-1), ...args, ...local],
    {
      ready: /"event":"started".*"port":(\d+)/,
      env: { MINTONCE_LISTEN_ADDRESS: '127.0.0.1' },
    },
  )
  running.defer(async () => void (await pod.stop()))
  await setEndpoints(deployment, [`127.0.0.1:${pod.found[1]}`])
  return pod
}

/** Lets each alert fire at once, which also exposes a brief false alarm. alerts.test.ts checks the delays. */
const withoutDelays = ({ groups }: Anything) => ({
  groups: groups.map(({ name, rules }: Anything) => ({
    name,
    rules: rules.map((rule: Anything) => ({ ...rule, for: '0s' })),
  })),
})

const alerts = async () =>
  (await prometheus.alerts()).map(({ labels, state }) => `${labels.alertname} is ${state}`)

/** Waits until every rule has been evaluated again. */
async function evaluated(): Promise<void> {
  const since = Date.now()
  await expect.poll(prometheus.evaluatedAt).toBeGreaterThan(since)
}

async function startOperator(): Promise<Running> {
  const pod = await startPod(OPERATOR)
  await expect.poll(() => prometheus.values('mintonce_accountset_operator_ready')).toEqual([1])
  await evaluated()
  expect(await alerts()).toEqual([])
  return pod
}

beforeAll(async () => {
  await installPrometheus()
  plane = await startControlPlane()
  running.defer(plane.stop)
  objects = objectsIn(await buildOverlay({ resources: ['knative/complete', 'knative/monitoring'] }, plane))
  await plane.apply(ofKind(objects, 'CustomResourceDefinition'))
  await definitionsAreServed(plane)
  const jobs = jobsIn(objects).map(({ job, deployment, honorLabels }) => ({
    job_name: job,
    honor_labels: honorLabels,
    file_sd_configs: [{ files: [targetsFile(deployment)], refresh_interval: '1s' }],
  }))
  const rules = withoutDelays(ofKind(objects, 'PrometheusRule')[0].spec)
  prometheus = await startPrometheus({ folder: plane.folder, rules, jobs }, running)
})
afterAll(() => running.disposeAsync())

test('no alert fires while no controller is installed', async () => {
  await evaluated()
  expect(await alerts()).toEqual([])
})

test('scraping the Login controller neither wakes the mint service nor fires an alert', async () => {
  const gateway = await serve((_, response) => response.writeHead(503).end())
  const tokenFile = join(plane.folder, 'token')
  await writeFile(tokenFile, 'unused')
  await startPod(LOGINS, [`--server=${gateway.url}`, `--token-file=${tokenFile}`])
  await expect.poll(() => prometheus.values('mintonce_login_helper_ready')).toEqual([1])
  await evaluated()
  expect(await alerts()).toEqual([])
  expect(gateway.received).toEqual([])
})

test('the alert fires for an operator that has crashed', async () => {
  const pod = await startOperator()
  await pod.stop('SIGKILL')
  await expect.poll(alerts).toEqual(OPERATOR_DOWN)
})

test('the alert ends when the operator is back, and fires when it is scaled to zero', async () => {
  const pod = await startOperator()
  await setEndpoints(OPERATOR, [])
  await expect.poll(() => prometheus.values(`up{job="${OPERATOR}-metrics"}`)).toEqual([])
  await pod.stop()
  await expect.poll(alerts).toEqual(OPERATOR_DOWN)
})
