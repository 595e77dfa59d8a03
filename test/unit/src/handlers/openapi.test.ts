import { describe, expect, test } from 'vitest'
import { teamSecret } from '../../../../cli/sandbox/team.ts'
import { fail, ok } from '../../../../src/core/result.ts'
import { valueId } from '../../../../src/credentials/secret/value-location.ts'
import type { Kube } from '../../../../src/k8s/kube.ts'
import {
  CREDENTIALS,
  GROUP,
  MINT,
  REVOKE,
  SYNC,
  scriptedApp,
} from '../../../support/in-memory/scripted-app.ts'
import type { Anything } from '../../../support/kube.ts'
import { check, danglingRefs, refsIn } from '../../../support/openapi.ts'
import { AUTHORITIES } from '../../../support/samples/authorities.ts'
import { accountAnnotations, accountSecret, CREDENTIAL, NAMESPACE } from '../../../support/samples/orders.ts'

const V2 = '/openapi/v2'
const V3 = `/openapi/v3/apis/${GROUP}/v1alpha1`
const PREFIX = 'io.cozystack.core.v1alpha1.'
const ONE = `${CREDENTIALS}/${CREDENTIAL}`

/** Sends a request without credentials, as the aggregation layer does. */
const ask = async (path: string, headers: Readonly<Record<string, string>> = {}, method = 'GET') => {
  const { call, called } = scriptedApp()
  const answer = await call(path, { method, headers })
  expect(called()).toEqual([])
  return answer
}

const v2: Anything = await (await ask(V2)).json()
const v3: Anything = await (await ask(V3)).json()
const schemasOf = (document: Anything) => document.definitions ?? document.components.schemas
const operationsOf = (document: Anything): readonly Anything[] =>
  Object.entries<Anything>(document.paths).flatMap(([path, methods]) =>
    Object.entries<Anything>(methods).map(([method, operation]) => ({ path, method, ...operation })),
  )

describe.each([
  ['OpenAPI 2.0', v2],
  ['OpenAPI 3.0', v3],
])('the document in %s', (_name, document) => {
  test('has no dangling reference and no unused schema', () => {
    expect(danglingRefs(document)).toEqual([])
    const used = new Set(refsIn(document).map((ref) => ref.split('/').at(-1)))
    expect(Object.keys(schemasOf(document)).filter((name) => !used.has(name))).toEqual([])
  })

  test('names no definition that Kubernetes has', () => {
    const names = Object.keys(schemasOf(document))
    expect(names).toEqual(expect.arrayContaining([`${PREFIX}Credential`, `${PREFIX}CredentialRequest`]))
    expect(names.filter((name) => !name.startsWith(PREFIX))).toEqual([])
  })

  test('declares every parameter of a path, and its operations once each', () => {
    const ids = operationsOf(document).map(({ operationId }) => operationId)
    expect(new Set(ids).size).toBe(ids.length)
    for (const { path, parameters } of operationsOf(document)) {
      const inPath = [...path.matchAll(/\{(\w+)\}/g)].map(([, name]) => name)
      const declared = parameters.filter((parameter: Anything) => parameter.in === 'path')
      expect(declared.map(({ name }: Anything) => name)).toEqual(inPath)
      expect(declared.every(({ required }: Anything) => required === true)).toBe(true)
      const names = parameters.map((parameter: Anything) => `${parameter.in} ${parameter.name}`)
      expect(new Set(names).size).toBe(names.length)
    }
  })

  test('marks each operation with its action and kind', () => {
    for (const operation of operationsOf(document)) {
      expect(operation).toHaveProperty('x-kubernetes-action')
      expect(operation).toHaveProperty('x-kubernetes-group-version-kind.kind')
    }
  })

  test('has a description for everything', () => {
    for (const [name, schema] of Object.entries<Anything>(schemasOf(document))) {
      expect(schema.description, name).toMatch(/^\S+ .*\.$/)
      for (const [field, property] of Object.entries<Anything>(schema.properties)) {
        expect(property.description, `${name}.${field}`).toMatch(/^\w.*$/)
      }
    }
    for (const { path, description, parameters, responses } of operationsOf(document)) {
      const described = [
        ...parameters.filter((each: Anything) => each.in !== 'body'),
        ...Object.values(responses),
      ]
      for (const text of [description, ...described.map((each) => each.description)]) {
        expect(text, path).toMatch(/^\w.*\.$/)
      }
    }
  })
})

test('OpenAPI 3.0 has no siblings of $ref, which would be ignored', () => {
  const besides = (value: Anything): readonly string[] => {
    if (typeof value !== 'object' || value === null) return []
    const own = '$ref' in value && Object.keys(value).length > 1 ? [value.$ref] : []
    return [...own, ...Object.values(value).flatMap(besides)]
  }
  expect(besides(v3)).toEqual([])
})

const byJane = (init: RequestInit = {}): RequestInit => ({
  ...init,
  headers: { Authorization: 'Bearer token-of-jane', ...init.headers },
})
const body = (value: Anything): RequestInit =>
  byJane({ method: 'POST', body: JSON.stringify(value), headers: { 'Content-Type': 'application/json' } })
const operationAt = (path: string, method: string): Anything => {
  const template = path
    .replace(/\?.*/, '')
    .replace(NAMESPACE, '{namespace}')
    .replace(/postgres-orders(\.web)?|orders\.analysts/, '{name}')
  return v3.paths[template][method.toLowerCase()]
}

const HISTORY = [
  {
    operation: 'Mint',
    at: '2026-10-01T08:00:00Z',
    by: 'jane@example.org',
    impersonator: 'admin@example.org',
    reason: 'INC-2041',
  },
  { operation: 'Revoke', at: '2026-09-15T08:00:00Z', by: 'jane@example.org', isRetirement: false },
  { operation: 'Create', at: '2026-09-01T08:00:00Z', by: 'system' },
]
const secret = accountSecret({
  metadata: {
    annotations: accountAnnotations({ 'credentials.cozystack.io/history': JSON.stringify(HISTORY) }),
  },
})
const annotations = { ...secret.metadata.annotations, 'credentials.cozystack.io/deliver-to': 'shop/orders' }
const delivered = { ...secret, metadata: { ...secret.metadata, annotations } }
const inFile = {
  ...secret,
  metadata: {
    ...secret.metadata,
    ownerReferences: [],
    labels: { 'credentials.cozystack.io/account': 'true' },
    annotations: {
      'credentials.cozystack.io/format': 'bcrypt',
      'credentials.cozystack.io/htpasswd-key': 'users',
      'credentials.cozystack.io/deliver-to': 'shop/orders',
    },
  },
  type: 'Opaque',
  data: { username: btoa('web') },
}
const inAccountSet = {
  ...secret,
  metadata: {
    ...secret.metadata,
    labels: { ...secret.metadata.labels, 'delivery.credentials.cozystack.io/account-set': 'orders' },
    annotations: {
      ...secret.metadata.annotations,
      'credentials.cozystack.io/address': 'postgresql://orders/app',
      'credentials.cozystack.io/max-ttl': '8h',
      'delivery.credentials.cozystack.io/not-after': '2999-01-01T00:00:00Z',
      'delivery.credentials.cozystack.io/locked-at': '2026-10-01T08:00:00Z',
      'credentials.cozystack.io/tls-ca': AUTHORITIES.first,
      'credentials.cozystack.io/tunnel': 'relay:5432',
      'credentials.cozystack.io/tunnel-address': 'postgresql://db.example.org/app',
      'credentials.cozystack.io/tunnel-tls-mode': 'require',
    },
  },
  data: { username: btoa('web') },
}
const adopted = {
  credential: secret.metadata.name.replace(/\.account$/, ''),
  secretVersion: secret.metadata.resourceVersion,
  state: 'Applied',
  hasOtherPassword: true,
  keepsSessions: true,
  staysLocked: true,
  uncheckedReplicas: ['standby:5432'],
  missingRights: 'This user cannot read 1 table.',
  unequalUsers: 'Only one user has a grant.',
  exclusiveAccess: 'SELECT on the table public.prices',
  hasRetiredPassword: true,
  blockingCode: 'the event `shop`.`nightly`',
  sessions: { count: 1, addresses: ['10.0.0.7'], checkedAt: '2026-10-01T08:00:00.000Z' },
}
const accountSet = {
  metadata: { namespace: secret.metadata.namespace, name: 'orders' },
  spec: { server: { engine: 'postgresql', clientHost: 'pooler' } },
  status: {
    users: [adopted],
    teams: [{ credential: 'orders.analysts', mayHaveLostMembers: true }],
    replicas: { unlisted: 1 },
  },
}
const withAccountSet = {
  getSecret: async () => ok(inAccountSet),
  listEngineObjects: async () => ok({ items: [accountSet], resourceVersion: '1' }),
}
const wrote = { id: valueId('stored'), format: 'plaintext', key: 'password', username: 'web' }
const history = JSON.stringify([{ ...HISTORY[0], expiresAt: '2026-10-01T09:00:00Z', wrote }])
const overdue = {
  ...secret,
  metadata: {
    ...secret.metadata,
    annotations: accountAnnotations({ 'credentials.cozystack.io/history': history }),
  },
  data: { ...secret.data, password: btoa('stored') },
}
const team = {
  ...secret,
  ...teamSecret({ namespace: NAMESPACE, set: 'orders', name: 'analysts', address: 'postgresql://orders' }),
}
const slot = {
  ...inAccountSet,
  metadata: {
    ...inAccountSet.metadata,
    labels: { ...inAccountSet.metadata.labels, 'credentials.cozystack.io/team': 'analysts' },
    annotations: { ...inAccountSet.metadata.annotations, 'credentials.cozystack.io/person': 'jane\u001f3' },
  },
}
const TEAM = `${CREDENTIALS}/orders.analysts`
const withTeam: Partial<Kube> = {
  getConfigMap: async () => ok(undefined),
  getSecret: async (_namespace, name) => ok(name === team.metadata.name ? team : undefined),
  listCachedSecrets: async () => ok({ items: [], resourceVersion: '1' }),
  createSecret: async (created) => ok({ ...created, metadata: { ...secret.metadata, ...created.metadata } }),
}
const FULL: Anything = {
  apiVersion: `${GROUP}/v1alpha1`,
  kind: 'CredentialRequest',
  metadata: { name: CREDENTIAL, namespace: NAMESPACE, creationTimestamp: '2026-10-02T09:14:07Z' },
  spec: { preconditions: { resourceVersion: '10', uid: secret.metadata.uid } },
}

const POST = byJane({ method: 'POST' })
const failing = (failure: Anything) => ({ listSecrets: async () => fail(failure) })
const page = { items: [secret], resourceVersion: '12', continue: 'next' }

const EXCHANGES: readonly [string, string, RequestInit, Partial<Kube>, number][] = [
  ['a get', ONE, byJane(), { getSecret: async () => ok(secret) }, 200],
  [
    'a removed value',
    ONE,
    byJane(),
    { getSecret: async () => ok({ ...secret, data: { username: btoa('web') } }) },
    200,
  ],
  ['a delivered account', ONE, byJane(), { getSecret: async () => ok(delivered) }, 200],
  ['a delivered account in a file', ONE, byJane(), { getSecret: async () => ok(inFile) }, 200],
  ['an adopted user', ONE, byJane(), withAccountSet, 200],
  ['a mint in an AccountSet', MINT, POST, withAccountSet, 201],
  ['a revoke request in an AccountSet', REVOKE, POST, withAccountSet, 201],
  ['a revoke request in a team', `${TEAM}/revoke`, POST, withTeam, 201],
  ['a team', TEAM, byJane(), { ...withAccountSet, ...withTeam }, 200],
  ['a mint in a team', `${TEAM}/mint`, body({ spec: { reason: 'INC-2041' } }), withTeam, 201],
  ['a parallel mint', `${TEAM}/mint`, body({ spec: { parallel: true, reason: 'INC-2041' } }), withTeam, 201],
  ['a slot', ONE, byJane(), { getSecret: async () => ok(slot) }, 200],
  ['an overdue password', ONE, byJane(), { getSecret: async () => ok(overdue) }, 200],
  [
    'a revoke request with an id',
    REVOKE,
    body({ spec: { preconditions: { id: wrote.id } } }),
    { getSecret: async () => ok(overdue) },
    201,
  ],
  ['a mint with a TTL', MINT, body({ spec: { expirationSeconds: 60 } }), {}, 201],
  ['a mint', MINT, body(FULL), {}, 201],
  ['a mint without a body', MINT, POST, {}, 201],
  ['a mint that waits', MINT, body({ spec: { waitSeconds: 1 } }), {}, 201],
  ['a forced mint', MINT, body({ spec: { deliverTo: '', force: true } }), {}, 201],
  ['a mint for another Login', MINT, body({ spec: { deliverTo: 'shop/orders' } }), {}, 409],
  ['a dry run', `${MINT}?dryRun=All`, POST, {}, 201],
  ['a revoke request', REVOKE, body(FULL), {}, 201],
  ['a sync', SYNC, POST, {}, 200],
  ['an unknown parameter', `${MINT}?dryrun=All`, POST, {}, 400],
  ['nobody', ONE, { headers: {} }, {}, 401],
  ['a stranger', MINT, POST, { reviewAccess: async () => ok(false) }, 403],
  ['nothing there', ONE, byJane(), { getSecret: async () => ok(undefined) }, 404],
  ['HTML', ONE, byJane({ headers: { Accept: 'text/html' } }), {}, 406],
  ['a stale version', MINT, body({ spec: { preconditions: { resourceVersion: '9' } } }), {}, 409],
  ['too much', MINT, body({ padding: 'x'.repeat(70_000) }), {}, 413],
  ['a form', MINT, byJane({ method: 'POST', body: new URLSearchParams({ a: 'b' }) }), {}, 415],
  ['an empty precondition', MINT, body({ spec: { preconditions: { uid: '' } } }), {}, 422],
  ['a page of a list', `${CREDENTIALS}?limit=1`, byJane(), { listSecrets: async () => ok(page) }, 200],
  ['an old page', CREDENTIALS, byJane(), failing({ reason: 'kube_expired' }), 410],
  ['an overloaded API server', CREDENTIALS, byJane(), failing({ reason: 'kube_overloaded' }), 429],
  ['a slow API server', CREDENTIALS, byJane(), failing({ reason: 'kube_timeout' }), 504],
]

describe('responses match the document', () => {
  const seen = new Set<string>()

  test.each(EXCHANGES)('%s', async (_what, path, init, script, code) => {
    const answer = await scriptedApp(script).call(path, init)
    expect(answer.status).toBe(code)
    const operation = operationAt(path, init.method ?? 'GET')
    const response = operation.responses[String(code)]
    expect(response, `${code} is not described`).toBeDefined()
    const checked = check(v3, response.content['application/json'].schema, await answer.json())
    expect(checked.problems).toEqual([])
    for (const each of checked.seen) seen.add(each)

    if (typeof init.body !== 'string' || code !== 201) return
    const { schema } = operation.requestBody.content['application/json']
    const request = check(v3, schema, JSON.parse(init.body))
    expect(request.problems).toEqual([])
    for (const each of request.seen) seen.add(each)
  })

  test('and every documented field appears in one', () => {
    const described = Object.entries<Anything>(v3.components.schemas).flatMap(([name, { properties }]) =>
      Object.keys(properties).map((property) => `${name.slice(PREFIX.length)}.${property}`),
    )
    expect([...seen].toSorted()).toEqual(described.toSorted())
  })

  test.each(operationsOf(v3).map(({ path, method, parameters }) => [method, path, parameters]))(
    '%s %s accepts every parameter that it declares',
    async (method, path, parameters) => {
      const name = path.includes('/helmreleases/') ? 'postgres-orders' : CREDENTIAL
      const url = path.replace('{namespace}', NAMESPACE).replace('{name}', name)
      const query = new URLSearchParams()
      for (const { name, in: where, schema } of parameters) {
        const sample = schema.enum?.[0] ?? SAMPLES[name] ?? (schema.type === 'integer' ? '5' : 'x')
        if (where === 'query') query.set(name, sample)
      }
      const { status } = await scriptedApp(
        query.has('id') ? { getSecret: async () => ok(overdue) } : {},
      ).call(`${url}?${query}`, byJane({ method: method.toUpperCase() }))
      expect(status).toBe(/\/(mint|revoke)$/.test(path) ? 201 : 200)
    },
  )
})

const SAMPLES: Readonly<Record<string, string>> = {
  id: wrote.id,
  labelSelector: 'apps.cozystack.io/application.kind=Postgres',
  resourceVersion: '12',
  watch: 'false',
  fieldSelector: `metadata.name=${CREDENTIAL}`,
}

describe('the documents are served', () => {
  test('the index links to a document that may be cached', async () => {
    const { paths }: Anything = await (await ask('/openapi/v3')).json()
    const { serverRelativeURL } = paths[`apis/${GROUP}/v1alpha1`]
    expect(Object.keys(paths)).toHaveLength(1)
    expect(serverRelativeURL).toMatch(new RegExp(`^${V3}\\?hash=[0-9a-f]{64}$`))
    const answer = await ask(serverRelativeURL)
    expect(answer.headers.get('cache-control')).toBe('public, max-age=31536000, immutable')
    expect(answer.headers.get('etag')).toBe(`"${serverRelativeURL.split('=')[1]}"`)
    expect(await answer.json()).toEqual(v3)
  })

  test.each([V3, `${V3}?hash=`, `${V3}?hash=OTHER`])(
    '%s does not redirect, and must be revalidated',
    async (path) => {
      const answer = await ask(path)
      expect(answer.status).toBe(200)
      expect(answer.headers.get('cache-control')).toBe('public, no-cache')
    },
  )
})
