import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { exportJWK, generateKeyPair, SignJWT } from 'jose'
import { parse } from 'yaml'
import type { Fetch } from '../../../src/core/deps.ts'
import { getOver } from '../../../src/core/get.ts'
import type { Backend } from '../../contract/backend.ts'
import { inProcess } from '../backends/in-process.ts'
import { startSandboxApiServer } from '../backends/sandbox-api-server.ts'
import { type Admin, type Anything, adminOf, decode } from '../kube.ts'
import { type CiSystem, ciSystems } from '../samples/ci-claims.ts'
import { codeOf } from './code.ts'
import { readObjects } from './page.ts'
import { declareReadmeAccount } from './readme-account.ts'

export const AUDIENCE = 'https://mintonce.example.org'
const NAMESPACE = 'default'

export type SystemName = keyof typeof ciSystems
export const SYSTEMS = Object.keys(ciSystems) as readonly SystemName[]

/** The function as the page about CI configures it, in front of the sandbox with the page's roles. */
export interface CiPlace {
  readonly backend: Backend
  /** Where it listens, for scripts. */
  readonly origin: string
  /** A token of five minutes for the function, with what the page's job has, changed by these claims. */
  readonly sign: (system: SystemName, claims?: Readonly<Record<string, unknown>>) => Promise<string>
  /** What the account Secret of `orders.web` holds. */
  readonly stored: () => Promise<string>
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
  await order(admin)
  for (const object of [roleOfPage(), ...(await bindings())]) await admin.create(pathOf(object), object)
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
    stored: async () => {
      const secret = await admin.find(`/api/v1/namespaces/${NAMESPACE}/secrets/orders.web.account`)
      return decode(secret?.data.password)
    },
    stop: async () => {
      server.close()
      await backend.stop()
    },
  }
}

function roleOfPage(): Anything {
  return parse(/<<EOF\n(.*?)^EOF$/ms.exec(codeOf('#curl-serviceaccount'))?.[1] ?? '')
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

async function order(admin: Admin): Promise<void> {
  const metadata = { name: NAMESPACE }
  if ((await admin.find(`/api/v1/namespaces/${NAMESPACE}`)) === undefined)
    await admin.create('/api/v1/namespaces', { apiVersion: 'v1', kind: 'Namespace', metadata })
  await declareReadmeAccount(admin)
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
