/** The README's GitOps links and `examples/gitops`, without an APIService. External Secrets and PostgreSQL are real. */
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { parse, parseAllDocuments } from 'yaml'
import { startSecretsOperator } from '../support/control-plane/secrets-operator.ts'
import { edit, succeed } from '../support/control-plane/stand-ins.ts'
import type { Anything } from '../support/kube.ts'
import { codeOf } from '../support/pages/code.ts'
import { type Followed, follow } from '../support/pages/follow.ts'
import { codesIn, readPage, readText } from '../support/pages/page.ts'
import { command } from '../support/processes/command.ts'
import { CLUSTER_LOCAL, type KnativePlace, startKnativePlace } from './knative-place.ts'
import { logsIn, SOON } from './leak-holder.ts'

const LOGIN_PAGE = 'docs/applications/gitops-and-helm-hooks.md'
const WEBHOOK_PAGE = 'docs/mint-service/gitops-and-webhooks.md#external-secrets'
const AUDIENCE = '--audience mintonce'

const stops: (() => unknown)[] = []
let place: KnativePlace
let page: Followed

beforeAll(async () => {
  place = await startKnativePlace(stops)
  await place.createSet('default', {
    accounts: [
      { name: 'web', role: 'app' },
      { name: 'shop', role: 'app', deliverTo: 'default/orders' },
    ],
  })
  const operator = await startSecretsOperator(place.plane, 'default')
  stops.push(operator.end)
  page = await follow(WEBHOOK_PAGE, place.plane, (block) =>
    block.replace('kubectl create token', `$& ${AUDIENCE}`),
  )
  stops.push(page.remove)
  await edit(
    join(page.folder, 'examples/external-secrets/generator-knative.yaml'),
    CLUSTER_LOCAL,
    place.server,
  )
})
afterAll(async () => {
  for (const stop of stops.toReversed()) await stop()
})

const countMints = () => [...place.service.output().matchAll(/"operation":"Mint".*"code":201/g)].length

/** External Secrets may mint twice in a row, so each attempt reads the Secret again. */
const expectWorks = (secret: string) =>
  expect
    .poll(async () => logsIn(place.database, await place.credentialsIn('default', secret)), SOON)
    .toBe(true)

/** The output of kustomize, with the addresses of this machine. */
async function build(folder: string): Promise<readonly Anything[]> {
  const text = await succeed(place.plane, ['kustomize', join(page.folder, 'examples/gitops', folder)])
  const local = text
    .replaceAll(CLUSTER_LOCAL, place.server)
    .replaceAll('https://kubernetes.default.svc', place.plane.url)
  return parseAllDocuments(local).map((document) => document.toJS())
}

async function apply(objects: readonly object[]): Promise<void> {
  const manifests = objects.map((object) => JSON.stringify(object)).join('\n---\n')
  await succeed(place.plane, ['apply', '--validate=strict', '-f', '-'], manifests)
}

describe("the README's links", () => {
  test('the GitOps page leads to a Login, which delivers a working password', async () => {
    expect(await readText('README.md')).toContain(`](${LOGIN_PAGE})`)
    const { metadata } = parse(codeOf('#argo-cd-migration').split('---')[0] ?? '')
    await place.createLogin('default', { names: ['orders.shop-a', 'orders.shop-b'] }, metadata)
    await expectWorks('orders')
  })

  test('External Secrets delivers a working password, and rotates it', async () => {
    expect(await readText('README.md')).toContain(`](${WEBHOOK_PAGE})`)
    const { text } = await readPage(WEBHOOK_PAGE)
    expect(codesIn(text.replaceAll(/^```.*?^```/gms, ''))).toContain(AUDIENCE)
    onTestFinished(async () => {
      await place.kubectl('delete --ignore-not-found --cascade=foreground externalsecret/orders-login')
      await place.kubectl('delete --ignore-not-found secret/orders-minter secret/orders-login')
    })

    await page.run('#external-secrets-generator-knative', '#external-secrets-its-token')
    expect(await page.run('#external-secrets-secret')).toMatch(/^web$/m)
    await expectWorks('orders-login')

    const old = await place.credentialsIn('default', 'orders-login')
    await page.run('#external-secrets-its-token', '#external-secrets-rotation')
    await expectWorks('orders-login')
    expect(await logsIn(place.database, old)).toBe(false)
  })
})

describe('examples/gitops', () => {
  /** Plays the kubelet: runs the script of the Job with its variables and its projected token. */
  async function runJob(folder: string) {
    const objects = await build(folder)
    await apply(objects.filter(({ kind }) => ['ServiceAccount', 'Role', 'RoleBinding', 'Job'].includes(kind)))
    const { serviceAccountName, containers, volumes } = objects.find(({ kind }) => kind === 'Job').spec
      .template.spec
    const [{ command: program, args, env, volumeMounts }] = containers
    const volume = volumes.find(({ projected }: Anything) => projected)
    const { path, audience } = volume.projected.sources[0].serviceAccountToken
    const { mountPath } = volumeMounts.find(({ name }: Anything) => name === volume.name)
    const token = await place.plane.tokenOf('default', serviceAccountName, [audience])
    const local: Anything = {
      [join(mountPath, path)]: await place.save(token),
      'metadata.namespace': 'default',
      'metadata.uid': 'a-pod',
    }
    const variables = env.map(({ name, value, valueFrom }: Anything) => [
      name,
      local[value ?? valueFrom.fieldRef.fieldPath] ?? value,
    ])
    return command(program[0], [...program.slice(1), ...args], {
      env: {
        ...Object.fromEntries(variables),
        HOME: page.folder,
        KUBECONFIG: await place.kubeconfigOf('default', serviceAccountName),
        PATH: `${dirname(place.plane.binaries.kubectl)}:${process.env.PATH}`,
      },
    })
  }

  test('the Job mints a working password only once', async () => {
    const before = countMints()
    const first = await runJob('login-knative')
    expect(first).toEqual({ code: 0, stdout: 'orders-login-1 has its password\n', stderr: '' })
    await expectWorks('orders-login-1')
    expect((await runJob('login-knative')).stdout).toBe('orders-login-1 is there: nothing to do\n')
    expect(countMints()).toBe(before + 1)
  })

  test("the Job rotates the password as a hook of Argo CD's Application", async () => {
    const old = await place.credentialsIn('default', 'orders-login-1')
    await edit(join(page.folder, 'examples/gitops/argocd/kustomization.yaml'), '../login', '../login-knative')
    await page.run('#gitops-rotate')
    expect(await runJob('argocd')).toMatchObject({ code: 0, stdout: 'orders-login-2 has its password\n' })
    await expectWorks('orders-login-2')
    expect(await logsIn(place.database, old)).toBe(false)
  })

  test('the Job fails and stores nothing if the mint service rejects its token', async () => {
    await place.kubectl('delete job/orders-login-2 secret/orders-login-2')
    const file = join(page.folder, 'examples/gitops/login-knative/kustomization.yaml')
    await edit(file, 'audience: mintonce', 'audience: another')
    expect(await runJob('login-knative')).toMatchObject({ code: 22, stderr: expect.stringContaining('401') })
    expect(await place.admin.find('/api/v1/namespaces/default/secrets/orders-login-2')).toBeUndefined()
  })

  test('External Secrets gets its own token, delivers a working password, and renews the token', async () => {
    await apply(await build('login-external-secrets-knative'))
    await expectWorks('orders-login')

    const readToken = () => place.kubectl('get secret orders-minter-mintonce -o jsonpath={.data.token}')
    const token = await readToken()
    await place.kubectl('annotate externalsecret orders-minter-mintonce force-sync=1')
    await expect.poll(readToken, SOON).not.toBe(token)

    const old = await place.credentialsIn('default', 'orders-login')
    await page.run('#external-secrets-rotation')
    await expectWorks('orders-login')
    expect(await logsIn(place.database, old)).toBe(false)
  })
})
