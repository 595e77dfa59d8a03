import { readFile, stat, writeFile } from 'node:fs/promises'
import { delimiter, dirname, join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import { LOGIN_LABEL } from '../../controllers/logins/secret/secret.ts'
import { createHttpsClient } from '../../src/k8s/node-https.ts'
import { type Aggregated, GROUP, startAggregated } from '../support/control-plane/aggregated.ts'
import { registerApiService } from '../support/control-plane/api-service.ts'
import { type Admin, type Anything, adminOf, decode } from '../support/kube.ts'
import { type ApiProxy, startApiProxy } from '../support/network/api-proxy.ts'
import { type BlockId, codeOf } from '../support/pages/code.ts'
import { type Followed, follow } from '../support/pages/follow.ts'
import { readObjects } from '../support/pages/page.ts'
import { declareReadmeAccount } from '../support/pages/readme-account.ts'
import { accepts } from '../support/passwords/verify.ts'
import { command, type Finished } from '../support/processes/command.ts'
import { buildPlugins, type Plugins } from '../support/processes/plugins.ts'
import { NO_ABORT_TIMEOUT } from '../support/processes/program.ts'
import { type AggregatedTenant, createAggregatedTenant } from './aggregated-tenant.ts'
import { type CutProxy, startCutProxy } from './cut-proxy.ts'

const WEB = 'postgres-orders.web'
const IN = ['-n', 'tenant-acme']
const SECRET = `/api/v1/namespaces/tenant-acme/secrets/${WEB}.account`
const SOON = { interval: 10, timeout: 90_000 }

let aggregated: Aggregated
let between: ApiProxy
let wire: CutProxy
let tenant: AggregatedTenant
let admin: Admin
let plugins: Plugins
const kubeconfigs = { jane: '', victor: '', bob: '', admin: '' }

beforeAll(async () => {
  plugins = await buildPlugins()
  aggregated = await startAggregated(async ({ plane }) => {
    between = await startApiProxy(createHttpsClient(plane.url, { ca: plane.ca }).fetch)
    return { MINTONCE_KUBE_URL: between.url }
  })
  const { plane } = aggregated
  wire = await startCutProxy(aggregated)
  await registerApiService(plane, wire.port, GROUP)
  admin = adminOf(plane.adminFetch)
  tenant = await createAggregatedTenant(aggregated, 'tenant-acme')
  await tenant.release('Postgres', 'orders', { users: { web: {}, report: {} } })
  for (const who of ['jane', 'victor', 'bob'] as const) kubeconfigs[who] = await plane.kubeconfigFor(who, [])
  kubeconfigs.admin = plane.kubeconfig
})
afterAll(async () => {
  await aggregated?.stop()
  await wire?.stop()
  await between?.stop()
  await plugins?.remove()
})

/** The real kubectl, which finds the plug-ins on its `PATH`. */
const kubectlWith =
  (kubeconfig: string) =>
  (...args: readonly string[]): Promise<Finished> => {
    const { binaries, folder } = aggregated.plane
    return command(binaries.kubectl, args, {
      env: {
        KUBECONFIG: kubeconfig,
        KUBECACHEDIR: join(folder, 'kubectl-cache'),
        KUBERC: 'off',
        PATH: [plugins.bin, dirname(binaries.kubectl), process.env.PATH].join(delimiter),
      },
    })
  }
const as = (who: keyof typeof kubeconfigs) => kubectlWith(kubeconfigs[who])

/** Another kubeconfig of the administrator's, changed a little. */
async function kubeconfigBy(edit: (kubeconfig: Anything) => void): Promise<string> {
  const kubeconfig = JSON.parse(await readFile(kubeconfigs.admin, 'utf8'))
  edit(kubeconfig)
  const file = join(aggregated.plane.folder, 'edited.kubeconfig')
  await writeFile(file, JSON.stringify(kubeconfig))
  return file
}

const secret = (): Promise<Anything> => admin.find(SECRET)
async function isStored(password: string | undefined): Promise<boolean> {
  const { data } = await secret()
  return accepts(decode(data.password), password ?? '')
}
async function newest(): Promise<Anything> {
  const { status } = await admin.get(tenant.path(WEB))
  return status.history[0]
}

/** What is printed into a pipe, when nothing else is. */
function printed({ code, stdout, stderr }: Finished): string {
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
  return stdout
}

describe('kubectl mint, then kubectl revoke', () => {
  test('store the printed password, and then replace it', async () => {
    const password = printed(await as('jane')('mint', WEB, ...IN, '-o', 'password')).trim()
    expect(await isStored(password)).toBe(true)
    const { code, stdout } = await as('jane')('revoke', WEB, ...IN)
    expect({ code, stdout }).toEqual({
      code: 0,
      stdout: expect.stringMatching(/^credential\/postgres-orders\.web revoked at \S+Z\n$/),
    })
    expect(await isStored(password)).toBe(false)
    expect(await newest()).toMatchObject({ operation: 'Revoke', by: 'jane' })
  })
})

describe('a rejected request changes nothing and sets the exit code', () => {
  test('--resource-version accepts the current version, and exits with 5 for an older one', async () => {
    const jsonpath = 'jsonpath={.metadata.resourceVersion}'
    const version = printed(await as('jane')('get', 'credentials', WEB, ...IN, '-o', jsonpath))
    const mint = () => as('jane')('mint', WEB, ...IN, '-o', 'password', '--resource-version', version)
    printed(await mint())
    const before = await secret()
    const { code, stdout, stderr } = await mint()
    expect({ code, stdout }).toEqual({ code: 5, stdout: '' })
    expect(stderr).toMatch(/^Error from server \(Conflict\): credential .* changed: password issued by jane /)
    expect(await secret()).toEqual(before)
  })

  test.each(['victor', 'bob'] as const)(
    '%s is denied with exit code 3, and is told whom to ask',
    async (who) => {
      const before = await secret()
      for (const verb of ['mint', 'revoke']) {
        const { code, stdout, stderr } = await as(who)(verb, WEB, ...IN)
        expect({ code, stdout }).toEqual({ code: 3, stdout: '' })
        expect(stderr).toContain(`User "${who}" cannot create resource "credentials/${verb}"`)
        expect(stderr).toContain('send an administrator this error')
      }
      expect(await secret()).toEqual(before)
    },
  )

  test('a missing account or API exits with 4', async () => {
    const account = await as('jane')('mint', 'postgres-orders.nobody', ...IN)
    expect(account).toMatchObject({ code: 4, stdout: '' })
    expect(account.stderr).toContain('"kubectl mint -n tenant-acme" lists')
    const api = await as('admin')('mint', WEB, ...IN, '--group', 'nobody.example')
    expect(api).toMatchObject({ code: 4, stdout: '' })
    expect(api.stderr).toContain('the cluster serves no nobody.example/v1alpha1\n')
  })
})

describe('the identity of the caller', () => {
  test('with --as, the permissions of the impersonated user apply', async () => {
    const jane = ['--as=jane', '--as-group=a, b', '--as-group=system:authenticated', '--as-uid=u-7']
    const password = printed(await as('admin')('mint', WEB, ...IN, '-o', 'password', ...jane)).trim()
    expect(await isStored(password)).toBe(true)
    expect(await newest()).toMatchObject({ operation: 'Mint', by: 'jane' })
    const groups = async () =>
      (await aggregated.plane.auditLog())
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line).impersonatedUser)
        .findLast((user) => user?.uid === 'u-7')?.groups
    await expect.poll(groups, SOON).toEqual(['a, b', 'system:authenticated'])
    expect((await as('admin')('mint', WEB, ...IN, '--as', 'bob')).code).toBe(3)
  })

  test('--as requires permission to impersonate', async () => {
    const { code, stderr } = await as('victor')('mint', WEB, ...IN, '--as', 'jane')
    expect(code).toBe(3)
    // KEP-5284 has more verbs than "impersonate".
    expect(stderr).toMatch(/ User "victor" cannot impersonate/)
    expect(stderr).toContain('RBAC has to let you impersonate')
    expect(stderr).not.toContain('send an administrator')
  })

  test('--context uses the user and namespace of that context', async () => {
    const [victor, jane] = await Promise.all(
      ([kubeconfigs.victor, kubeconfigs.jane] as const).map(async (file) =>
        JSON.parse(await readFile(file, 'utf8')),
      ),
    )
    const file = await kubeconfigBy((kubeconfig) => {
      kubeconfig.users[0] = victor.users[0]
      kubeconfig.users.push({ ...jane.users[0], name: 'jane' })
      const context = { ...jane.contexts[0].context, user: 'jane', namespace: 'tenant-acme' }
      kubeconfig.contexts.push({ name: 'acme', context })
    })
    const kubectl = kubectlWith(file)
    printed(await kubectl('mint', WEB, '-o', 'password', '--context', 'acme'))
    expect(await newest()).toMatchObject({ by: 'jane' })
    expect((await kubectl('mint', WEB, ...IN)).code).toBe(3)
  })
})

describe('docs/people/connecting-with-kubectl.md', () => {
  const SECRETS = '/api/v1/namespaces/default/secrets'
  const isCurrent = async (password = '') =>
    accepts(decode((await admin.get(`${SECRETS}/orders.web.account`)).data.password), password)
  let page: Followed
  const passwords: string[] = []
  const run = async (id: BlockId): Promise<string> => {
    const output = await page.run(id)
    passwords.push(...(output.match(/\b[A-Za-z0-9]{32}\b/g) ?? []))
    return output
  }

  beforeAll(async () => {
    const [account] = await readObjects('examples/any-cluster/postgres.yaml')
    await admin.create(SECRETS, account)
    // This page really builds. The other pages get a copy of the tests' own build.
    page = await follow('docs/people/connecting-with-kubectl.md', aggregated.plane, (block) =>
      block
        .replace('npm ci && ', '')
        .replace(/^/, 'unset -f npm\nPATH="$PWD/bin:$PATH"\n')
        .replace('kubectl __complete', `NODE_OPTIONS='--import "${NO_ABORT_TIMEOUT}"' $&`),
    )
  })
  afterAll(async () => {
    await page?.remove()
    await admin.remove(`${SECRETS}/orders.web.account`)
  })

  test('the plugins build, and kubectl finds them', async () => {
    expect(await run('#kubectl-install')).toMatch(
      /^kubectl-mint\nkubectl-revoke\n(kubectl-\S+\n)*kubectl-mint \d+\.\d+\.\d+\n$/m,
    )
  })

  test('each way to mint delivers a password, and the last one is stored', async () => {
    expect(await run('#kubectl-mint')).toMatch(/\(server dry run\)\nusername: web\n/)
    const read = (name: string) => readFile(join(page.folder, name), 'utf8')
    const { data } = await admin.get(`${SECRETS}/orders-login`)
    const [, inFile = ''] =
      /^DB_USERNAME='web'\nDB_PASSWORD='(\w{32})'\n$/.exec(await read('orders.env')) ?? []
    const last = (await read('orders.password')).trim()
    const minted = [...passwords, decode(data.password), inFile, last]
    expect(minted).toEqual(Array(4).fill(expect.stringMatching(/^\w{32}$/)))
    expect(await Promise.all(minted.map((each) => isCurrent(each)))).toEqual([false, false, false, true])
    expect((await stat(join(page.folder, 'orders.env'))).mode & 0o077).toBe(0)
  })

  test('the other commands work', async () => {
    expect(await run('#kubectl-revoke')).toMatch(/^credential\/orders\.web revoked at /)
    expect(await run('#kubectl-exit-codes')).toBe('')
    expect(await isCurrent((await readFile(join(page.folder, 'orders.password'), 'utf8')).trim())).toBe(true)
    expect(await run('#kubectl-completion')).toMatch(/^orders\.web\t.*Minted\n:4\n$/)
    const output = await run('#kubectl-without-plugins')
    expect(output).toMatch(/^orders\.web +<none> +web +Minted /m)
    expect(await isCurrent(passwords.at(-1))).toBe(true)
  })
})

test('the commands in docs/operations/troubleshooting.md work', async () => {
  const secrets = '/api/v1/namespaces/default/secrets'
  await declareReadmeAccount(admin)
  onTestFinished(async () => void (await admin.remove(`${secrets}/orders.web.account`)))
  const withPlugins = (block: string) => `PATH="${plugins.bin}:$PATH"\n${block}`
  const page = await follow('docs/operations/troubleshooting.md', aggregated.plane, withPlugins)
  onTestFinished(page.remove)

  const [printed, credential = ''] = (await page.run('#credentials-example')).split(/^(?=apiVersion:)/m)
  expect(printed).toMatch(/^username: web\npassword: \w{32}\nissuedAt: \S+\nexpiresAt: \S+\n$/)
  const [real, sample] = [parse(credential), parse(codeOf('#credentials-sample'))]
  expect(real.spec).toMatchObject(sample.spec)
  expect(Object.keys(real.status.password)).toEqual(Object.keys(sample.status.password))

  expect(await page.run('#credentials-list')).toMatch(/^orders\.web +<none> +web +Minted /m)
  expect(await page.run('#credentials-history')).toMatch(/^\S+Z Mint \S+\n$/)
  expect(JSON.parse(await page.run('#credentials-request')).status).toMatchObject({
    password: expect.stringMatching(/^\w{32}$/),
    expiresAt: expect.any(String),
    conditions: [{ type: 'Applied' }],
  })

  const asJoe = async (...args: readonly string[]) => (await as('admin')(...args, '--as=joe')).code
  expect(await asJoe('mint', 'orders.web')).toBe(3)
  await page.run('#credentials-grant')
  await expect.poll(() => asJoe('mint', 'orders.web', '--', 'true'), SOON).toBe(0)
  expect(await asJoe('mint', 'orders.other')).toBe(3)
  expect(page.left('credentials')).toEqual([])
})

describe('--to-secret', () => {
  const SECRETS = '/api/v1/namespaces/tenant-acme/secrets'
  const mintTo = (name: string, who: keyof typeof kubeconfigs = 'admin') =>
    as(who)('mint', WEB, ...IN, '--to-secret', name)
  const create = (name: string, labels: object, more: object = {}) =>
    aggregated.plane.adminFetch(
      new Request(`${aggregated.plane.url}${SECRETS}`, {
        method: 'POST',
        headers: { 'Content-Type': 'application/json' },
        body: JSON.stringify({
          metadata: { name, labels },
          stringData: { host: 'db', password: 'old' },
          ...more,
        }),
      }),
    )

  test('updates a Secret, and keeps its other keys and labels', async () => {
    await create('mine', { team: 'a' })
    expect(await mintTo('mine')).toEqual({
      code: 0,
      stdout: '',
      stderr: `The password of ${WEB} is in secret/mine.\n`,
    })
    const { metadata, data } = await admin.get(`${SECRETS}/mine`)
    expect([metadata.labels, metadata.annotations, decode(data.host), decode(data.username)]).toEqual([
      { team: 'a' },
      undefined,
      'db',
      'web',
    ])
    expect(await isStored(decode(data.password))).toBe(true)
  })

  describe('in a Secret that Flux also applies', () => {
    const call = async (method: string, path: string, type: string, body: object) => {
      const request = {
        method,
        headers: { 'Content-Type': `application/${type}` },
        body: JSON.stringify(body),
      }
      const response = await aggregated.plane.adminFetch(
        new Request(`${aggregated.plane.url}${SECRETS}${path}`, request),
      )
      expect(response.ok, await response.text()).toBe(true)
    }
    const FLUX = 'kustomize-controller'
    const applyAs = (manager: string, name: string, more: object = {}) =>
      call('PATCH', `/${name}?fieldManager=${manager}&force=true`, 'apply-patch+yaml', {
        apiVersion: 'v1',
        kind: 'Secret',
        metadata: { name, labels: { from: 'git' } },
        ...more,
      })

    /** As kustomize-controller does: it takes over the fields of every kubectl, and its apply then removes them. */
    async function reconcile(name: string): Promise<string[]> {
      const { managedFields } = (await admin.get(`${SECRETS}/${name}`)).metadata
      const isKubectl = ({ manager }: Anything) => manager.startsWith('kubectl')
      const taken = managedFields
        .filter(isKubectl)
        .map((entry: Anything) => ({ ...entry, manager: FLUX, operation: 'Apply' }))
      const rest = managedFields.filter((entry: Anything) => !isKubectl(entry) && entry.manager !== FLUX)
      const replace = { op: 'replace', path: '/metadata/managedFields', value: [...rest, ...taken] }
      if (taken.length > 0) await call('PATCH', `/${name}`, 'json-patch+json', [replace])
      await applyAs(FLUX, name)
      return Object.keys((await admin.get(`${SECRETS}/${name}`)).data ?? {})
    }

    const writeAsEarlierVersion = (name: string) =>
      call('POST', '?fieldManager=kubectl', 'json', {
        metadata: { name },
        data: { username: btoa('web'), password: btoa('old') },
      })

    test('Flux removes what kubectl wrote', async () => {
      await writeAsEarlierVersion('lost')
      expect(await reconcile('lost')).toEqual([])
    })

    test.each<[string, (name: string) => Promise<void>]>([
      ['new', async () => undefined],
      ['from-git', (name) => applyAs(FLUX, name)],
      ['from-an-earlier-version', writeAsEarlierVersion],
    ])('the credentials remain in a Secret that is %s', async (name, prepare) => {
      await prepare(name)
      expect(await mintTo(name)).toMatchObject({ code: 0 })
      expect(await reconcile(name)).toEqual(['password', 'username'])
    })
  })

  test('mints nothing if the Secret cannot or must not be written', async () => {
    await create('frozen', {}, { immutable: true })
    await create('labelled', { [`${GROUP}/account`]: 'false' })
    await create('delivered', { [LOGIN_LABEL]: 'shop' })
    const before = await secret()
    for (const [ended, code, says] of [
      [await mintTo('frozen'), 1, 'immutable'],
      [await mintTo('labelled'), 5, "an account's Secret"],
      [await mintTo('delivered'), 5, "a Login's Secret"],
      [await mintTo('other', 'jane'), 3, 'User "jane" cannot get resource "secrets"'],
    ] as const)
      expect(ended).toMatchObject({ code, stderr: expect.stringContaining(says) })
    expect(await secret()).toEqual(before)
  })
})

describe('when mintonce fails', () => {
  test('exits with 6 if the response is lost after the password was stored, and minting again works', async () => {
    const isWrite = (call: string) => /^(POST|PUT) .*\/secrets/.test(call)
    const before = await secret()
    const writes = between.calls().filter(isWrite).length
    const goOn = between.hold(isWrite)
    const minted = as('jane')('mint', WEB, ...IN, '-o', 'password')
    await expect.poll(() => between.calls().filter(isWrite).length, SOON).toBe(writes + 1)
    const cut = wire.cutNextAnswer()
    goOn()
    await cut
    const { code, stdout, stderr } = await minted
    expect({ code, stdout }).toEqual({ code: 6, stdout: '' })
    expect(stderr).toContain(`The password of ${WEB} may have been replaced. Mint again`)
    expect((await secret()).data.password).not.toBe(before.data.password)
    expect(between.calls().filter(isWrite)).toHaveLength(writes + 1)
    const again = printed(await as('jane')('mint', WEB, ...IN, '-o', 'password')).trim()
    expect(await isStored(again)).toBe(true)
  })

  test('exits with 7 while the service is down, before and after kube-apiserver notices', async () => {
    await aggregated.entry.stop()
    await wire.stop()
    const before = await secret()
    const expected = {
      code: 7,
      stdout: '',
      stderr: [
        'error: kube-apiserver did not reach mintonce; nothing was changed, so try again\n',
        `For details, run "kubectl get apiservice v1alpha1.${GROUP}". To use another API group, set --group.\n`,
      ].join(''),
    }
    expect(await as('jane')('mint', WEB, ...IN)).toEqual(expected)
    const wait = ['wait', '--for=condition=Available=False', '--timeout=60s', `apiservice/v1alpha1.${GROUP}`]
    expect(await aggregated.plane.kubectl(wait)).toMatchObject({ code: 0 })
    for (const verb of ['mint', 'revoke']) expect(await as('jane')(verb, WEB, ...IN)).toEqual(expected)
    expect(await secret()).toEqual(before)
  })
})
