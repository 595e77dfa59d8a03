/** A member's day, with only the Role of docs/people/teams.md: kube-apiserver, the operator and PostgreSQL are real. */

import { spawn } from 'node:child_process'
import { delimiter, dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { completionsOf } from '../../cli/kubectl/complete.ts'
import { openKubectl } from '../../cli/kubectl/kubectl.ts'
import {
  type AccountSetPlace,
  setsIn,
  startAccountSetPlace,
} from '../support/control-plane/account-set-place.ts'
import { GROUP } from '../support/control-plane/aggregated.ts'
import { succeed } from '../support/control-plane/stand-ins.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import type { DatabaseServer } from '../support/databases/server.ts'
import { eventually } from '../support/eventually.ts'
import { answerJson, serve } from '../support/network/loopback.ts'
import { codeOf } from '../support/pages/code.ts'
import { command } from '../support/processes/command.ts'
import { buildPlugins, type Plugins } from '../support/processes/plugins.ts'
import { freePorts } from '../support/processes/ports.ts'
import { bareEnv, NO_ABORT_TIMEOUT, type Running, startProgram } from '../support/processes/program.ts'
import { installPrograms } from '../support/tools/debian.ts'
import { logsIn, SOON } from './leak-holder.ts'
import { serveAsPod } from './stand-in-kubelet.ts'

let place: AccountSetPlace
let plugins: Plugins
let server: DatabaseServer
let operator: Running
let env: Record<string, string>

const asAdmin = (line: string) => succeed(place.plane, line.split(' '))
const asMaria = (line: string) => command('sh', ['-c', line], { env })
const setTeams = (teams: readonly object[]) =>
  place.admin.change(`${setsIn('db')}/orders`, ({ spec }) => Object.assign(spec, { teams }))

beforeAll(async () => {
  ;[place, plugins, server] = await Promise.all([
    startAccountSetPlace(),
    buildPlugins(),
    startPostgresql('debian'),
  ])
  const { plane, kubeconfig } = place
  operator = await startProgram([join(plugins.bin, 'mintonce'), 'operator', `--kubeconfig=${kubeconfig}`], {
    ready: /"event":"started"/,
  })
  await place.createNamespace('db', server.endpoint)
  await place.createSet('db', 'orders', [{ name: 'report' }], {
    database: 'app',
    clientHost: 'orders.db.svc:5432',
    clientTLS: { mode: 'require' },
  })
  await setTeams([{ name: 'analysts', maxTTL: '8h' }])
  await asAdmin('apply -f examples/account-sets/team-rbac.yaml')
  env = {
    KUBECONFIG: await plane.kubeconfigFor('maria@example.org', ['analysts']),
    KUBECACHEDIR: join(plane.folder, 'kubectl-cache'),
    KUBERC: 'off',
    PATH: [plugins.bin, dirname(plane.binaries.kubectl), process.env.PATH].join(delimiter),
  }
  await eventually(
    'she can read her team',
    async () => (await asMaria('kubectl get -n db credential orders.analysts')).code === 0,
  )
})
afterAll(async () => {
  await operator?.stop()
  await Promise.all([plugins?.remove(), server?.stop(), place?.stop()])
})

test("the list and shell completion show only the member's team", async () => {
  expect(await asMaria(codeOf('#kubectl-list'))).toEqual({
    code: 2,
    stdout: '',
    stderr: codeOf('#kubectl-list-output'),
  })

  // In this process, completion has no time limit that a busy machine could miss.
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value)
  onTestFinished(() => void vi.unstubAllEnvs())
  const open = async (flags: readonly string[]) => (await openKubectl(flags)) ?? expect.unreachable()
  const completing = { env: {}, open, signal: new AbortController().signal }
  expect(await completionsOf('mint', ['-n', 'db', 'ord'], completing)).toBe('orders.analysts\n:4\n')
})

test('without -n, suggests the flag, or finds the namespace if the member may list namespaces', async () => {
  expect((await asMaria('kubectl mint orders.analysts')).stderr).toContain('the namespace was default')
  expect((await asMaria('kubectl mint')).stderr).toMatch(/^Nothing .* default\.\n.* and add -n\.\n$/)

  await asAdmin('create clusterrole namespaces --verb=list --resource=namespaces')
  await asAdmin('create clusterrolebinding namespaces --clusterrole=namespaces --group=analysts')
  await expect
    .poll(async () => (await asMaria('kubectl mint')).stderr, SOON)
    .toBe(codeOf('#kubectl-list-output'))
})

test('a denied search of all namespaces is not reported as an outage', async () => {
  expect(await asMaria('kubectl revoke -A --person li@example.org')).toMatchObject({
    code: 3,
    stderr: expect.stringMatching(/^Error from server \(Forbidden\).*\nRBAC has to allow "list"/),
  })
})

test("-A lists the member's team", async () => {
  expect((await asMaria('kubectl mint -A')).stderr).toBe(codeOf('#kubectl-list-output'))
})

test('revoking does not print "revoked" if the member has never minted', async () => {
  expect((await asMaria('kubectl revoke -n db orders.analysts --dry-run=server')).stdout).toBe(
    'credential/orders.analysts unchanged: maria@example.org has no password in this team (server dry run)\n',
  )
  expect(await asMaria('kubectl revoke -n db orders.analysts')).toEqual({
    code: 0,
    stdout: 'credential/orders.analysts unchanged: maria@example.org has no password in this team\n',
    stderr: expect.stringMatching(/^Warning: you have no password .* an administrator can revoke .*\n$/),
  })
})

/** Runs the manual's `--hold` in a terminal, until it has shown the login. */
async function hold() {
  const [port = 0] = await freePorts(1)
  const line = codeOf('#kubectl-hold').trim().replace('15432', `${port}`)
  const terminal = spawn('script', ['-qefc', `exec ${line} --wait=2m`, '/dev/null'], { env: bareEnv(env) })
  onTestFinished(() => void terminal.kill('SIGKILL'))
  let screen = ''
  terminal.stdout.on('data', (chunk) => {
    screen += `${chunk}`.replaceAll('\r', '')
  })
  await expect.poll(() => screen, SOON).toContain('Press Ctrl-C')

  const [, username = '', password = ''] = /username: (.*)\npassword: (.*)/.exec(screen) ?? []
  const connect = () => server.connect(username, password, { port, database: 'postgres' })
  return { terminal, screen: () => screen, port, username, password, connect }
}

test('--hold serves a client on the chosen port, revokes when the terminal closes, and reports an external revocation', async () => {
  await serveAsPod(place.admin, server.endpoint.port)
  const { terminal, screen, port, username, password, connect } = await hold()
  const sample = codeOf('#kubectl-hold-output')
    .replace('15432', `${port}`)
    .replace(/(?<=password: ).*/, password)
  expect(screen()).toContain(sample)
  for (const client of await Promise.all([connect(), connect()])) {
    onTestFinished(client.close)
    expect(await client.query('select session_user as name')).toEqual([{ name: username }])
  }

  terminal.kill('SIGKILL')
  await expect.poll(() => logsIn(server, { username, password }), SOON).toBe(false)
  await expect(connect()).rejects.toThrow('ECONNREFUSED')

  const second = await hold()
  expect(await asMaria('kubectl revoke -n db orders.analysts --wait=2m')).toMatchObject({ code: 0 })
  await expect(second.connect()).rejects.toThrow()
  await expect.poll(second.screen, SOON).toContain('The password has been revoked by maria@example.org.')
})

test('a tunnel reaches the pod of a Service without a selector', async () => {
  await serveAsPod(place.admin, server.endpoint.port)
  await place.admin.create('/api/v1/namespaces/db/services', {
    metadata: { name: 'patroni' },
    spec: { ports: [{ name: 'sql', port: 5432 }] },
  })
  await place.admin.create('/apis/discovery.k8s.io/v1/namespaces/db/endpointslices', {
    metadata: { name: 'patroni', labels: { 'kubernetes.io/service-name': 'patroni' } },
    addressType: 'IPv4',
    ports: [{ name: 'sql', port: 5432 }],
    endpoints: [{ addresses: ['192.0.2.1'], targetRef: { kind: 'Pod', name: 'orders-0', namespace: 'db' } }],
  })
  const allow = async (name: string, rule: string) => {
    await asAdmin(`create role -n db ${name} ${rule}`)
    await asAdmin(`create rolebinding -n db ${name} --role=${name} --group=analysts`)
  }
  const { psql } = await installPrograms('psql')
  const mint = `kubectl mint -n db orders.analysts --forward svc/patroni:5432 -- ${psql} postgres -Atc 'select 1 + 1'`

  await allow('patroni', '--verb=get --resource=services --resource-name=patroni')
  expect(await asMaria(mint)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('you may not list endpointslices.discovery.k8s.io'),
  })

  await allow('slices', '--verb=list --resource=endpointslices')
  expect(await asMaria(mint)).toMatchObject({ code: 0, stdout: '2\n' })
})

test('with --server, a member who may not read Secrets is kept from revoking in another cluster', async () => {
  const own = JSON.parse((await asMaria('kubectl get -n db credential orders.analysts -o json')).stdout)
  const staging = await serve((_, response) =>
    answerJson(response, { ...own, metadata: { ...own.metadata, uid: 'of-staging' } }),
  )
  // On a busy machine, the comparison could run out of time.
  const patiently = `NODE_OPTIONS='--import "${NO_ABORT_TIMEOUT}"'`
  const revoke = `${patiently} kubectl revoke -n db orders.analysts --server=${staging.url} --token-command='echo token' --group=${GROUP}`
  for (const [flag, why] of [
    [`--kubeconfig=${env.KUBECONFIG}`, 'the Credential db/orders.analysts has another UID'],
    ['--context=typo', 'cannot use the cluster of --context'],
    ['--cluster=typo', 'cannot use the cluster of --cluster'],
    ['--kubeconfig=/nowhere', 'cannot use the cluster of --kubeconfig'],
  ] as const)
    expect(await asMaria(`${revoke} ${flag}`)).toMatchObject({
      code: 2,
      stderr: expect.stringContaining(why),
    })
  expect(staging.received.filter(({ method }) => method !== 'GET')).toEqual([])
})

test('a denied tunnel names the missing permission', async () => {
  expect(await asMaria('kubectl mint -n db orders.analysts --forward pod/other:5432 -- true')).toMatchObject({
    code: 3,
    stderr: expect.stringMatching(
      /You lack the permission to get pods.*\n.*in the namespace db: .*pods\/portforward/,
    ),
  })
})

test('kubectl revoke mentions the pooler, with and without a wait', async () => {
  const pooler = 'If orders.db.svc:5432 is a connection pooler, restart it'
  const { stderr } = await asMaria('kubectl revoke -n db orders.analysts --wait=0')
  expect(stderr).toContain(`The password stops working once the engine applies the change.\n${pooler}`)
  expect((await asMaria('kubectl revoke -n db orders.analysts --wait=2m')).stderr).toContain(pooler)
})

test("--everyone --wait fails with the operator's message if the member's ownership marker was erased", async () => {
  const readOwn = async () =>
    JSON.parse((await asMaria('kubectl get -n db credential orders.analysts -o json')).stdout)
  const { user } = (await readOwn()).spec
  const [before] = await server.asAdmin(`SELECT shobj_description('${user}'::regrole, 'pg_authid') AS marker`)
  await server.asAdmin(`COMMENT ON ROLE ${user} IS NULL; ALTER ROLE ${user} LOGIN`)
  onTestFinished(async () => void (await server.asAdmin(`COMMENT ON ROLE ${user} IS $$${before?.marker}$$`)))

  const revoke = `kubectl revoke -n db --everyone orders.analysts --wait=2m --kubeconfig=${place.plane.kubeconfig}`
  const { code, stderr } = await command('sh', ['-c', revoke], { env })
  const [applied] = (await readOwn()).status.conditions
  expect([code, applied.status], stderr).toEqual([8, 'False'])
  expect(stderr).toContain(applied.message)
})

test('after the team is removed, the error suggests that as a possible cause', async () => {
  await setTeams([])
  const mint = () => asMaria('kubectl mint -n db orders.analysts -- true')
  await asAdmin('-n db wait --for=delete --timeout=2m secret/orders.analysts.account')
  expect(await mint()).toMatchObject({
    code: 4,
    stderr: expect.stringContaining('ask an administrator whether the account or team was removed'),
  })
  expect(await asMaria('kubectl mint -n db')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('Ask an administrator whether it was removed'),
  })
})
