/** docs/mint-service/running-on-knative.md, with the default settings of Knative. The tests build on each other. */
import { cp, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import type { Anything } from '../support/kube.ts'
import { get, inToolbox, kubectl, patch, retry } from '../support/node/cluster.ts'
import { open } from '../support/node/install.ts'
import { installKnativeServing, resetDefinitions } from '../support/node/platform.ts'
import { type BlockId, codeOf } from '../support/pages/code.ts'
import type { Followed } from '../support/pages/follow.ts'
import { runJobs, startJob } from '../support/pages/parallel-jobs.ts'
import { command } from '../support/processes/command.ts'
import { startProgram } from '../support/processes/program.ts'
import { ownBuild } from '../support/tools/own-build.ts'

const PAGE = 'docs/mint-service/running-on-knative.md'
const MINT_SERVICE = '-n mintonce pods -l serving.knative.dev/service=mintonce'
const PIPELINE = 'system:serviceaccount:db:pipeline'
const REJECTED = 'password authentication failed'

let page: Followed

const mint = async () => JSON.parse(await page.run('#serverless-mint')).status
/** Runs a block in the shell of step 4. */
const asOnCall = (id: BlockId) => page.run('#serverless-environment', id)
const inShell = (script: string) => command('bash', ['-ec', script], { cwd: page.folder })
const withToken = (script: string) => inShell(`${codeOf('#serverless-environment')}\n${script}`)

/** Returns the user of the session, or the error. */
function logIn({ username, password }: Anything): Promise<string> {
  const uri = `postgresql://${username}:${password}@orders.db.svc/app`
  return inToolbox('psql', 'psql', uri, '-Atc', 'select session_user').then((user) => user.trim(), String)
}

async function delivered() {
  const { data } = await get('-n shop secret orders')
  return { username: atob(data.username), password: atob(data.password) }
}

const conditionOf = (login: Anything, type: string) =>
  login.status.conditions.find((condition: Anything) => condition.type === type)

beforeAll(async () => {
  // Earlier files leave definitions that declare accounts, and those need a platform variant.
  await resetDefinitions()
  await installKnativeServing({ hasDefaults: true })
  page = await open(PAGE)
  // `npm ci` builds the commands.
  await cp(await ownBuild(), join(page.folder, 'dist'), { recursive: true })
})
let isCleanedUp = false
afterAll(async () => {
  if (!isCleanedUp) await page?.run('#serverless-cleanup')
  await page?.remove()
})

test('the example runs without an APIService', async () => {
  await page.run('#serverless-install')
  await page.run('#serverless-database')
  await page.run('#serverless-identity')
  expect(await kubectl('get apiservices -o name')).not.toContain('v1alpha1.credentials.cozystack.io\n')
  expect(await logIn(await delivered())).toBe('web-a')
})

test('from zero pods, kubectl mint reaches the service through a tunnel and runs psql', async () => {
  await page.run('#serverless-zero')
  expect((await get(MINT_SERVICE)).items).toEqual([])
  expect((await get('-n mintonce service mintonce')).spec.type).toBe('ExternalName')
  expect(await asOnCall('#serverless-psql')).toMatch(/^on_call_analysts_\w{8}\n$/)
})

test('kubectl mint lists the accounts of the token', async () => {
  const { code, stderr } = await withToken(codeOf('#serverless-list'))
  expect(code, stderr).toBe(2)
  expect(stderr).toMatch(/^db +orders\.analysts +team$/m)
})

test('the web UI shows the accounts from the service, and the Logins from the cluster', async () => {
  const script = `${codeOf('#serverless-environment')}\n${codeOf('#serverless-ui').trim()} --no-browser`
  const env = { KUBECONFIG: process.env.KUBECONFIG ?? '' }
  const ui = await startProgram(['bash', '-ec', script], { cwd: page.folder, env, ready: /(http:\S+)\/ui\// })
  onTestFinished(async () => void (await ui.stop('SIGINT')))
  const read = async (path: string): Promise<Anything> => (await fetch(`${ui.found[1]}/${path}`)).json()
  expect(await (await fetch(`${ui.found[1]}/ui/`)).text()).toContain('<script')
  const { items } = await read('apis/core.cozystack.io/v1alpha1/namespaces/db/credentials')
  const own = items.find(({ spec }: Anything) => spec.person === 'system:serviceaccount:db:on-call')
  expect(own.status.history.map(({ operation }: Anything) => operation)).toEqual(['Revoke', 'Mint'])
  const logins = await read('apis/delivery.credentials.cozystack.io/v1alpha1/logins')
  expect(logins.items).toMatchObject([{ metadata: { name: 'orders' } }])
})

test('a pod calls the service directly, with the plugin and with curl', async () => {
  await page.run('#serverless-caller')
  const { stdout, stderr } = await inShell(codeOf('#serverless-plugin'))
  expect(stderr).not.toMatch(/warning|error/i)
  const username = stdout.trim()
  const first = await mint()
  expect(first).toMatchObject({ applied: true, person: PIPELINE, username })
  expect(await logIn(first)).toBe(username)

  const revoking = await open(PAGE, (block) => block.replace('analysts/mint', 'analysts/revoke'))
  await revoking.run('#serverless-mint').finally(revoking.remove)
  expect(await logIn(first)).toContain(REJECTED)
})

test('offboarding revokes the password of the person', async () => {
  const current = await mint()
  expect(await logIn(current)).toBe(current.username)
  expect(await asOnCall('#serverless-offboard')).toContain(`revoked for ${PIPELINE}`)
  expect(await logIn(current)).toContain(REJECTED)
})

test('the tunnel also works if the Service is headless, as it is with Kourier', async () => {
  const { clusterIP: ip } = (await get('-n toolbox service toolbox')).spec
  const loadBalancer = { ingress: [{ ip }] }
  await patch('-n mintonce ingresses.networking.internal.knative.dev mintonce --subresource=status', {
    status: { privateLoadBalancer: loadBalancer, publicLoadBalancer: loadBalancer },
  })
  await retry(async () => {
    expect((await get('-n mintonce service mintonce')).spec.clusterIP).toBe('None')
    const slices = await get('-n mintonce endpointslices -l kubernetes.io/service-name=mintonce')
    expect(slices.items).toMatchObject([{ endpoints: [{ addresses: [ip] }] }])
  })
  expect(await asOnCall('#serverless-psql')).toMatch(/^on_call_analysts_/)
})

test('a command that outlasts its token is revoked with a new one', async () => {
  // A ServiceAccount's token lasts at least ten minutes, but ends at once with the object that it is bound to.
  const { code, stdout, stderr } = await withToken(`
    kubectl -n db create secret generic first-token >&2
    $MINTONCE_TOKEN_COMMAND --bound-object-kind Secret --bound-object-name first-token > first.token
    kubectl mint -n db orders.analysts --token-command "mkdir used && cat first.token || $MINTONCE_TOKEN_COMMAND" -- sh -c '
      printenv PGUSER PGPASSWORD
      kubectl -n db delete secret first-token >&2
      while kubectl mint -n db orders.analysts --dry-run=server --token-file first.token >&2; do sleep 2; done'`)
  const [username, password] = stdout.split('\n')
  expect([code, username], stderr).toEqual([0, expect.stringMatching(/^on_call_analysts_/)])
  expect(stderr).toContain('rejected the token of --token-file')
  expect(await logIn({ username, password })).toContain(REJECTED)
})

test('rotate --leaked revokes the password of the application and delivers another', async () => {
  const leaked = await delivered()
  await asOnCall('#serverless-leak')
  expect(await logIn(leaked)).toContain(REJECTED)
  const next = await delivered()
  expect(await logIn(next)).toBe(next.username)
})

test.each([
  ['kubectl mint -n db orders.analysts -- psql -Atc "select user"', /^on_call_analysts_/],
  ['kubectl revoke -A --person system:serviceaccount:db:on-call', /^$/],
  ['mintonce rotate orders -n shop --leaked', /orders\.web-a revoked/],
])('without a server, "%s" prints a command that works', async (line, output) => {
  const path = 'export PATH="$PWD/bin:$PATH"\n'
  const failed = await inShell(`${path}${line}`)
  expect(failed.code).not.toBe(0)
  expect(failed.stderr).not.toContain('Run this command again')
  const [, advised = ''] = /runs on Knative.*\n +(.*)/.exec(failed.stderr) ?? []
  expect(advised, failed.stderr).toContain('--server')
  const { code, stdout, stderr } = await inShell(
    `${path}${advised.replace('SERVICE_ACCOUNT -n NAMESPACE', 'on-call -n db')}`,
  )
  expect({ code, stdout }, stderr).toEqual({ code: 0, stdout: expect.stringMatching(output) })
})

test('doctor checks the service with a token, and reports it as skipped without one', async () => {
  const levelOf = ({ stdout }: { stdout: string }) =>
    JSON.parse(stdout)
      .findings.filter(({ check }: Anything) => check === 'api')
      .map(({ level }: Anything) => level)
  expect(levelOf(await withToken('mintonce doctor -o json'))).toEqual(['ok'])
  expect(levelOf(await inShell('bin/mintonce doctor -o json'))).toEqual(['skipped'])
})

test('a revocation makes the Login Degraded within a minute, and then the service scales to zero', async () => {
  const { active } = (await get('-n shop login orders')).status
  const controller = '-n mintonce pods -l app.kubernetes.io/component=logins'
  const [before] = (await get(controller)).items
  const { code, stdout, stderr } = await withToken(`kubectl revoke -n db ${active.name} -o json`)
  expect(code, stderr).toBe(0)

  const degraded = await retry(async () => {
    const condition = conditionOf(await get('-n shop login orders'), 'Degraded')
    expect(condition).toMatchObject({ status: 'True', reason: 'PodsLockedOut' })
    return condition
  })
  const revokedAt = Date.parse(JSON.parse(stdout).status.issuedAt)
  expect(Date.parse(degraded.lastTransitionTime) - revokedAt).toBeLessThanOrEqual(60_000)

  await page.run('#serverless-zero')
  expect((await get(MINT_SERVICE)).items).toEqual([])
  expect((await get(controller)).items).toMatchObject([
    {
      metadata: { uid: before.metadata.uid },
      status: {
        containerStatuses: [{ ready: true, restartCount: before.status.containerStatuses[0].restartCount }],
      },
    },
  ])
})

test('from zero pods, parallel jobs run without a failed query, and leave no password', async () => {
  const forward = ['kubectl', '-n', 'toolbox', 'port-forward', 'service/toolbox', ':80'] as const
  const gateway = await startProgram(forward, {
    // Without HOME, kubectl writes its cache into the current directory.
    cwd: page.folder,
    env: { KUBECONFIG: process.env.KUBECONFIG ?? '' },
    ready: /127\.0\.0\.1:(\d+)/,
  })
  onTestFinished(async () => void (await gateway.stop()))
  const env = {
    API: 'http://mintonce.mintonce.svc.cluster.local/apis/core.cozystack.io/v1alpha1/namespaces/db/credentials',
    TOKEN_FILE: join(page.folder, 'pipeline.token'),
  }
  await writeFile(env.TOKEN_FILE, await kubectl('-n db create token pipeline --audience mintonce'))
  const throughGateway = `curl() { command curl "$@" --connect-to ::127.0.0.1:${gateway.found[1]}; }\n`

  await page.run('#serverless-zero')
  expect((await get(MINT_SERVICE)).items).toEqual([])
  const jobs = await runJobs({
    jobs: 24,
    atOnce: 8,
    start: () => startJob(throughGateway + codeOf('#parallel-recipe'), env),
    work: async (job) => expect([await logIn(job), await logIn(job)]).toEqual([job.username, job.username]),
  })
  for (const job of jobs) expect(await logIn(job)).toContain(REJECTED)
})

test('the cleanup removes the example and mintonce', async () => {
  expect(page.left('serverless')).toEqual([])
  await page.run('#serverless-cleanup')
  isCleanedUp = true
  expect(await kubectl('get namespaces db shop mintonce --ignore-not-found -o name')).toBe('')
  expect(await kubectl('get clusterrolebindings -o name')).not.toContain('on-call')
})
