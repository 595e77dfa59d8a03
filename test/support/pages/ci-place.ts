import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { exportJWK, generateKeyPair, SignJWT } from 'jose'
import { parse } from 'yaml'
import { teamSecret } from '../../../cli/sandbox/team.ts'
import type { Fetch } from '../../../src/core/deps.ts'
import { getOver } from '../../../src/core/get.ts'
import type { Backend } from '../../contract/backend.ts'
import { inProcess } from '../backends/in-process.ts'
import { startSandboxApiServer } from '../backends/sandbox-api-server.ts'
import { type Admin, type Anything, adminOf, decode } from '../kube.ts'
import { accepts } from '../passwords/verify.ts'
import { type CiSystem, ciSystems } from '../samples/ci-claims.ts'
import { codeOf } from './code.ts'
import { readObjects } from './page.ts'

export const AUDIENCE = 'https://mintonce.example.org'
const NAMESPACE = 'db'
const SECRETS = `/api/v1/namespaces/${NAMESPACE}/secrets`
const DELIVERY = 'delivery.credentials.cozystack.io/v1alpha1'
const SETS = `/apis/${DELIVERY}/namespaces/${NAMESPACE}/accountsets`

export type SystemName = keyof typeof ciSystems
export const SYSTEMS = Object.keys(ciSystems) as readonly SystemName[]

/** The function as the page about CI configures it, in front of the sandbox with the page's roles. */
export interface CiPlace {
  readonly backend: Backend
  /** Where it listens, for scripts. */
  readonly origin: string
  /** A token of five minutes for the function, with what the page's job has, changed by these claims. */
  readonly sign: (system: SystemName, claims?: Readonly<Record<string, unknown>>) => Promise<string>
  /** Whether any account of the team `orders.analysts` has this password. */
  readonly accepts: (password: string) => Promise<boolean>
  /** The verifiers of those accounts. */
  readonly stored: () => Promise<readonly string[]>
  readonly stop: () => Promise<void>
}

/** The objects in a file of a system's example. */
export const exampleOf = (system: SystemName, file: 'authentication' | 'rbac' | 'job') =>
  readObjects(`examples/ci/${system}/${file}.yaml`)

/** The issuers of all examples. */
export const ISSUERS: readonly Anything[] = (
  await Promise.all(SYSTEMS.map((system) => exampleOf(system, 'authentication')))
).flatMap(([{ jwt }]) => jwt)

export async function startCiPlace(jwt = ISSUERS): Promise<CiPlace> {
  const { privateKey, publicKey } = await generateKeyPair('RS256')
  const key = { ...(await exportJWK(publicKey)), kid: 'one', alg: 'RS256', use: 'sig' }
  const api = await startSandboxApiServer()
  const config = { apiVersion: 'apiserver.config.k8s.io/v1', kind: 'AuthenticationConfiguration', jwt }
  const settings = {
    MINTONCE_AUTHENTICATION_CONFIG: JSON.stringify(config),
    MINTONCE_API_GROUP: 'credentials.cozystack.io',
  }
  const backend = await inProcess(api, settings, () => getOver(issuersWith(key)))
  const admin = adminOf(backend.admin)
  await declareTeamOfPage(admin)
  await admin.create(SETS, { apiVersion: DELIVERY, kind: 'AccountSet', metadata: { name: 'orders' } })
  const stopOperator = playOperator(admin)
  const stored = async (): Promise<string[]> =>
    (await admin.get(SECRETS)).items.flatMap(({ data }: Anything) =>
      data?.password ? decode(data.password) : [],
    )
  for (const object of await bindings()) await admin.create(pathOf(object), object)
  const server = await listen(backend)
  return {
    backend,
    origin: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    sign: (system, claims) => {
      const now = Math.floor(Date.now() / 1000)
      const { issuer, claims: usual }: CiSystem = ciSystems[system]
      return new SignJWT({
        ...usual,
        iss: issuer,
        aud: AUDIENCE,
        iat: now,
        nbf: now,
        exp: now + 300,
        ...claims,
      })
        .setProtectedHeader({ alg: 'RS256', kid: 'one', typ: 'JWT' })
        .sign(privateKey)
    },
    stored,
    accepts: async (password) => (await stored()).some((verifier) => accepts(verifier, password)),
    stop: async () => {
      server.close()
      await stopOperator()
      await backend.stop()
    },
  }
}

function roleOfPage(): Anything {
  return parse(/<<EOF\n(.*?)^EOF$/ms.exec(codeOf('#curl-team-role'))?.[1] ?? '')
}

export const bindings = async (): Promise<readonly Anything[]> =>
  (await Promise.all(SYSTEMS.map((system) => exampleOf(system, 'rbac')))).flat()

export const pathOf = ({ kind, metadata }: Anything): string =>
  `/apis/rbac.authorization.k8s.io/v1/namespaces/${metadata.namespace}/${kind.toLowerCase()}s`

/** Discovery and keys at the addresses that the systems have, without a network. */
function issuersWith(key: object): Fetch {
  const pages = new Map<string, object>(
    SYSTEMS.map((system) => ciSystems[system]).flatMap(({ issuer, keys }): [string, object][] => [
      [`${issuer}/.well-known/openid-configuration`, { issuer, jwks_uri: keys }],
      [keys, { keys: [key] }],
    ]),
  )
  return async ({ url }) => Response.json(pages.get(url) ?? {}, { status: pages.has(url) ? 200 : 404 })
}

/** Creates the namespace, the Secret and the Role of the team that the examples use. */
export async function declareTeamOfPage(admin: Admin): Promise<void> {
  await admin.create('/api/v1/namespaces', {
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name: NAMESPACE },
  })
  const team = {
    namespace: NAMESPACE,
    set: 'orders',
    name: 'analysts',
    address: 'postgresql://orders.db.svc/app',
  }
  await admin.create(SECRETS, teamSecret({ ...team, requiresReason: false }))
  await admin.create(pathOf(roleOfPage()), roleOfPage())
}

/** Reports every Secret of the team as applied, until the returned function is called. */
function playOperator(admin: Admin): () => Promise<void> {
  let isStopped = false
  async function run(): Promise<void> {
    for (; !isStopped; await sleep(50)) {
      const { items } = await admin.get(SECRETS)
      const appliedVersions = items.map(({ metadata }: Anything) => metadata.resourceVersion).join(' ')
      await admin.change(`${SETS}/orders/status`, (set: Anything) => {
        set.status = { teams: [{ credential: 'orders.analysts', state: 'Applied', appliedVersions }] }
      })
    }
  }
  const running = run()
  return () => {
    isStopped = true
    return running
  }
}

async function listen({ call }: Backend) {
  const server = createServer(async (request, response) => {
    const { authorization = '', 'content-type': type = '' } = request.headers
    const body = await text(request)
    const answer = await call(request.url ?? '', {
      method: request.method ?? '',
      headers: { authorization, 'content-type': type },
      ...(body === '' ? {} : { body }),
    })
    response.writeHead(answer.status, { 'Content-Type': 'application/json' }).end(await answer.text())
  })
  await new Promise<void>((resolve) => {
    server.listen(0, '127.0.0.1', resolve)
  })
  return server
}
