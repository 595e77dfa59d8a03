import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { stringify } from 'yaml'
import { answerOf } from '../contract/tenant.ts'
import { type RealApiServer, startRealApiServer } from '../support/backends/real-api-server.ts'
import { GROUP } from '../support/control-plane/aggregated.ts'
import { registerApiService, SERVICE_HOST } from '../support/control-plane/api-service.ts'
import { read, succeed } from '../support/control-plane/stand-ins.ts'
import { type Admin, type Anything, adminOf, decode } from '../support/kube.ts'
import { AUDIENCE, bindings, declareTeamOfPage, ISSUERS, pathOf, SYSTEMS } from '../support/pages/ci-place.ts'
import { type BlockId, codeOf } from '../support/pages/code.ts'
import { follow } from '../support/pages/follow.ts'
import { declareReadmeAccount } from '../support/pages/readme-account.ts'
import { accepts } from '../support/passwords/verify.ts'
import { command } from '../support/processes/command.ts'
import { type RunningEntry, startEntry } from '../support/processes/entry.ts'
import { ROOT } from '../support/root.ts'
import { ciSystems } from '../support/samples/ci-claims.ts'
import { type OidcIssuer, startIssuer } from './oidc-issuer.ts'

/** The pages about CI and curl, in front of a real kube-apiserver with its own RBAC. */

const PAGE = 'docs/mint-service/minting-with-curl.md'
const CREDENTIALS = `/apis/${GROUP}/v1alpha1/namespaces/default/credentials`
const WEB = `${CREDENTIALS}/orders.web`

let folder: string
let api: RealApiServer
let admin: Admin
let issuer: OidcIssuer
/** The function, called directly and behind the APIService. */
let entry: RunningEntry
let aggregated: RunningEntry

/** The three configurations of the examples in one file. */
const configOf = (more: object = {}) => ({
  apiVersion: 'apiserver.config.k8s.io/v1',
  kind: 'AuthenticationConfiguration',
  jwt: ISSUERS.map((entry: Anything) => ({ ...entry, issuer: { ...entry.issuer, ...more } })),
})

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'mintonce-ci.'))
  const ofApiServer = join(folder, 'kube-apiserver.yaml')
  await writeFile(ofApiServer, stringify(configOf()))
  // It refuses to start with one that is wrong. The issuers themselves are not reached from here.
  api = await startRealApiServer({ apiServerFlags: [`--authentication-config=${ofApiServer}`] })
  admin = adminOf(api.admin)
  await declareReadmeAccount(admin)
  const { certFile, keyFile } = await api.plane.serverCertificateFor([SERVICE_HOST, 'localhost'])
  aggregated = await startEntry(api, {
    MINTONCE_API_GROUP: GROUP,
    MINTONCE_TLS_CERT_FILE: certFile,
    MINTONCE_TLS_KEY_FILE: keyFile,
    MINTONCE_FRONT_PROXY: 'on',
  })
  await registerApiService(api.plane, aggregated.port, GROUP)

  issuer = await startIssuer(api.plane)
  const ofFunction = join(folder, 'mintonce.yaml')
  await writeFile(ofFunction, stringify(configOf({ certificateAuthority: api.plane.ca })))
  entry = await startEntry(api, {
    MINTONCE_API_GROUP: GROUP,
    MINTONCE_AUTHENTICATION_CONFIG_FILE: ofFunction,
    MINTONCE_KEY_SET_URLS: SYSTEMS.map((system) => `${ciSystems[system].issuer}=${issuer.url}/keys`).join(
      ' ',
    ),
  })
})
afterAll(async () => {
  await entry?.stop()
  await aggregated?.stop()
  issuer?.stop()
  await api?.stop()
  await rm(folder, { recursive: true, force: true })
})

const call = async (token: string, path: string, method = 'POST') =>
  answerOf(
    await fetch(`http://127.0.0.1:${entry.port}${path}`, {
      method,
      headers: { Authorization: `Bearer ${token}` },
    }),
  )

describe("from the README's installation", () => {
  const MOUNTED = '/var/run/secrets/kubernetes.io/serviceaccount'
  /** The test has no pod: a folder and the server's address stand in for what a pod has. */
  const asInPod = (code: string): string =>
    code.replaceAll(MOUNTED, folder).replace('https://kubernetes.default.svc', api.plane.url)

  /** Pastes these blocks into one shell, with the real curl. */
  async function paste(ids: readonly BlockId[], then = ''): Promise<string> {
    const page = await follow(PAGE, api.plane, (script) => `unset -f curl\n${asInPod(script)}${then}`)
    onTestFinished(page.remove)
    return page.run(...ids)
  }

  async function expectStored(password: string): Promise<void> {
    const { data } = await admin.get('/api/v1/namespaces/default/secrets/orders.web.account')
    expect(accepts(decode(data.password), password)).toBe(true)
    expect((await admin.get(WEB)).status.password.by).toBe('system:serviceaccount:default:pipeline')
  }

  beforeAll(async () => {
    const page = await follow(PAGE, api.plane)
    await page.run('#curl-serviceaccount').finally(page.remove)
    await writeFile(join(folder, 'token'), await api.plane.tokenOf('default', 'pipeline'))
    const { data } = await read(api.plane, 'configmap', 'kube-root-ca.crt')
    await writeFile(join(folder, 'ca.crt'), data['ca.crt'])
  })

  test.each(['#curl-from-laptop', '#curl-from-pod'] as const)('%s, curl mints', async (place) => {
    await expectStored(JSON.parse(await paste([place, '#curl-mint'])).status.password)
  })

  test('the script mints, and may not revoke', async () => {
    const then = 'mintonce_call -X POST "$API/orders.web/revoke" | jq .code || echo "$password"'
    const printed = await paste(['#curl-from-laptop', '#curl-mint', '#curl-in-script'], `echo; ${then}`)
    const [code, password = ''] = printed.trim().split('\n').slice(-2)
    expect(code).toBe('403')
    await expectStored(password)
  })

  test('the TypeScript example mints', async () => {
    const code = asInPod(codeOf('#typescript-node'))
    const file = join(folder, 'mint.mts')
    const client = join(ROOT, 'src/client/client.ts')
    await writeFile(file, `${code.replace('mintonce/client', client)}console.log(process.env.PGPASSWORD)`)
    const env = { NODE_EXTRA_CA_CERTS: join(folder, 'ca.crt') }
    await expectStored((await command(process.execPath, [file], { env })).stdout.trim())
  })
})

describe('the bindings of examples/ci', () => {
  const IN_DB = CREDENTIALS.replace('/default/', '/db/')
  const TEAM = `${IN_DB}/orders.analysts`

  test('are accepted without changes', async () => {
    await declareTeamOfPage(admin)
    for (const object of await bindings()) {
      await admin.create(`${pathOf(object)}?dryRun=All&fieldValidation=Strict`, object)
      await admin.create(pathOf(object), object)
    }
  })

  test.each(SYSTEMS)(
    '%s: with keys behind a private CA, the job may list, and mint and revoke in one team',
    async (system) => {
      const { issuer: iss, claims } = ciSystems[system]
      const sign = (more: object = {}) => issuer.sign({ ...claims, iss, aud: AUDIENCE, ...more })
      expect((await call(await sign(), `${TEAM}/mint`)).status).toBe(201)
      expect((await call(await sign(), IN_DB, 'GET')).status).toBe(200)
      expect((await call(await sign(), `${TEAM}/revoke`)).status).toBe(201)
      expect((await call(await sign(), `${IN_DB}/orders.report/mint`)).status).toBe(403)
      const { body } = await call(await sign({ aud: `${AUDIENCE}/` }), `${TEAM}/mint`)
      expect(body).toMatchObject({ code: 401, message: expect.stringContaining(`"${AUDIENCE}"`) })
    },
  )
})

test("a direct call needs a ServiceAccount token with mintonce's audience, and the error explains that", async () => {
  const token = async (...more: readonly string[]) =>
    (await succeed(api.plane, ['create', 'token', 'pipeline', ...more])).trim()
  const { status, body } = await call(await token(), `${WEB}/mint`)
  expect(status).toBe(401)
  expect(body.message).toContain('--audience mintonce')
  const minted = await call(await token('--audience', 'mintonce'), `${WEB}/mint`)
  expect(minted.status).toBe(201)
  expect(entry.output()).not.toContain(minted.body.status.password)
})
