/** `mintonce check` and the API server judge alike: valid manifests are changed at random, and sent as dry runs. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { findRejections } from '../../cli/shared/manifests/crd/validate.ts'
import { isObject } from '../../src/core/json.ts'
import { ACCOUNT_SET_API_VERSION } from '../../src/k8s/crds/account-set.ts'
import { type ControlPlane, startControlPlane } from '../support/control-plane/start.ts'
import { type Random, seeded } from '../support/fuzz/http.ts'
import { pickFrom } from '../support/fuzz/reviews.ts'
import type { Anything } from '../support/kube.ts'
import { readObjects } from '../support/pages/page.ts'
import { sized } from '../support/soak.ts'

const SEED = Number(process.env.MINTONCE_FUZZ_SEED ?? 1)
const ROUNDS = sized({ usual: 300, soak: 3000 })

const SPECS = {
  AccountSet: [
    {
      server: {
        engine: 'postgresql',
        adminSecret: 'admin',
        adminSecretKeys: { password: 'POSTGRES_PASSWORD' },
        host: 'orders.db.svc',
        port: 5432,
        database: 'app',
        createDatabase: true,
        additionalDatabases: ['app_cache', 'app_queue'],
        owners: ['app', 'migrations'],
        adminDatabase: 'postgres',
        clientHost: 'pooler:6432',
        replicas: ['orders-ro', '[::1]:5432'],
        tls: { caSecret: 'ca' },
        clientTLS: { mode: 'verify-ca', caSecret: 'ca' },
        adminAuth: 'token',
        poolerAuth: { user: 'pgbouncer' },
        tunnel: { service: 'orders-relay', port: 5432 },
      },
      accounts: [
        { name: 'web', access: 'owner', deliverTo: 'shop/orders' },
        { name: 'jane', username: 'Jane', users: 1, role: 'app', memberOf: ['a', 'b'], maxTTL: '8h' },
      ],
      teams: [
        {
          name: 'analysts',
          access: 'read',
          maxTTL: '1h30m',
          requireReason: true,
          notAfter: '2030-06-28T17:00:00Z',
        },
      ],
    },
    {
      server: {
        engine: 'mariadb',
        adminSecret: 'admin',
        additionalDatabases: ['app'],
        clusterName: 'blue',
        tls: { mode: 'require' },
      },
      accounts: [
        { name: 'web', privileges: ['SELECT', 'CREATE VIEW'], dualPassword: true, adopt: true },
        { name: 'jobs', users: 2 },
      ],
      teams: [{ name: 'support', privileges: ['SELECT'], maxTTL: '10s' }],
    },
  ],
  Login: [
    {
      credentials: { namespace: 'db', names: ['orders.web-a', 'orders.web-b'] },
      secret: {
        name: 'orders',
        type: 'Opaque',
        labels: { app: 'shop' },
        data: { URL: 'postgresql://{username}:{password}@{host}' },
        caFile: '/etc/db/ca.crt',
      },
      rotation: { schedule: '0 3 1 * *', timeZone: 'UTC', suspend: false, request: 1 },
      restart: false,
      overlapSeconds: 60,
      readyDuringOverlap: true,
    },
    {
      credentials: { names: ['orders.web'] },
      settleSeconds: 5,
      rotation: { request: 1_767_000_000_000_000_000 },
    },
  ],
}
type Kind = keyof typeof SPECS

/** What people write by mistake, and what lies just inside or outside a limit. */
const ODD_VALUES = [
  ...[null, true, false, 0, 1, 2, 3, -1, 1.5, 3601, 65_536, [], {}, ['a'], ['a', 'a'], [null], { a: 'b' }],
  ...['', ' ', '5432', 'true', '7d', '9s', 'Web', 'web-a', 'a b', 'a/b', 'a:1', 'a\n', 'é', 'x.account'],
  ...['mysql', 'template1', 'disable', 'write', '@daily', '{{password}}', 'a'.repeat(63), 'a'.repeat(64)],
]

/** Every map and list in a value, with each of its keys. */
function listPlaces(value: Anything): readonly { readonly parent: Anything; readonly key: string }[] {
  if (!isObject(value) && !Array.isArray(value)) return []
  return Object.entries(value).flatMap(([key, part]) => [{ parent: value, key }, ...listPlaces(part)])
}

function mutate(random: Random, object: Anything, kind: Kind): void {
  const { parent, key } = pickFrom(random, [...listPlaces(object.spec), { parent: object, key: 'spec' }])
  const donor = pickFrom(random, listPlaces(structuredClone(SPECS[kind])))
  const changes = [
    () => Reflect.set(parent, key, structuredClone(pickFrom(random, ODD_VALUES))),
    () => Reflect.set(parent, key, structuredClone(pickFrom(random, ODD_VALUES))),
    () => Reflect.set(parent, key, donor.parent[donor.key]),
    () => (Array.isArray(parent) ? parent.splice(Number(key), 1) : delete parent[key]),
    () => (Array.isArray(parent) ? parent.push(parent[Number(key)]) : borrowField(random, parent, kind)),
    () => borrowField(random, parent, kind),
  ]
  pickFrom(random, changes)()
}

/** Adds a field from a similar map in any of the samples, which makes combinations that only a CEL rule refuses. */
function borrowField(random: Random, target: Anything, kind: Kind): void {
  if (Array.isArray(target)) return
  const similar = listPlaces(structuredClone(SPECS[kind])).filter(
    ({ parent }) => !Array.isArray(parent) && Object.keys(parent).some((key) => key in target),
  )
  const donor = pickFrom(random, similar)
  if (donor) target[donor.key] = donor.parent[donor.key]
}

let plane: ControlPlane

beforeAll(async () => {
  plane = await startControlPlane({ isPlain: true })
  for (const folder of ['operator', 'logins'])
    await plane.apply(await readObjects(`deploy/${folder}/crd.yaml`))
  await plane.kubectl(['wait', '--for=condition=Established', 'crd', '--all'])
})
afterAll(() => plane?.stop())

/** Returns the API server's message, or an empty text if it accepts the object. */
async function dryRun(object: Anything): Promise<string> {
  const path = `/apis/${ACCOUNT_SET_API_VERSION}/namespaces/default/${object.kind.toLowerCase()}s`
  const response = await plane.adminFetch(
    new Request(`${plane.url}${path}?dryRun=All&fieldValidation=Strict`, {
      method: 'POST',
      headers: { 'Content-Type': 'application/json' },
      body: JSON.stringify(object),
    }),
  )
  const { message = '' }: Anything = await response.json()
  expect([201, 400, 422], message).toContain(response.status)
  return message
}

test.each(['AccountSet', 'Login'] as const)(
  'check rejects an object of kind %s if, and only if, the API server does',
  async (kind) => {
    const random = seeded(SEED)
    const manifestOf = (spec: object) => ({
      apiVersion: ACCOUNT_SET_API_VERSION,
      kind,
      metadata: { name: 'orders' },
      spec: structuredClone(spec),
    })
    for (const spec of SPECS[kind]) expect(await dryRun(manifestOf(spec))).toBe('')

    const disagreements: object[] = []
    let refused = 0
    for (let round = 0; round < ROUNDS; round += 1) {
      const object = manifestOf(pickFrom<object>(random, SPECS[kind]))
      mutate(random, object, kind)
      if (random() < 0.3) mutate(random, object, kind)
      const server = await dryRun(object)
      const check = findRejections(kind, object).join('; ')
      if (server) refused += 1
      if (Boolean(server) !== Boolean(check))
        disagreements.push({ spec: JSON.stringify(object.spec), server, check })
    }
    expect(disagreements, `MINTONCE_FUZZ_SEED=${SEED}`).toEqual([])
    // The test would prove little if nearly all changes fell on one side.
    expect(Math.min(refused, ROUNDS - refused)).toBeGreaterThan(ROUNDS / 5)
  },
)

test.each([
  [{ engine: 'mysql', owners: ['app'] }, true],
  [{ engine: 'mariadb', owners: [] }, true],
  [{ database: 'app', additionalDatabases: ['cache', 'app'] }, true],
  [{ database: 'app', additionalDatabases: ['App'] }, false],
  [{ additionalDatabases: ['cache', 'MySQL'] }, true],
  [{ additionalDatabases: ['mysql2', 'postgres'] }, false],
])(
  'check and the API server agree on the server %j, which random mutations rarely produce',
  async (server, isRefused) => {
    const spec = { server: { engine: 'postgresql', adminSecret: 'admin', ...server } }
    const object = { apiVersion: ACCOUNT_SET_API_VERSION, kind: 'AccountSet', metadata: { name: 'a' }, spec }
    expect(await dryRun(object)).toEqual(isRefused ? expect.stringContaining('is invalid') : '')
    expect(findRejections('AccountSet', object)).toHaveLength(isRefused ? 1 : 0)
  },
)

test.each([
  ['accountset.spec.server.host', 'The host of the primary server.'],
  ['accountset.status.teams.unapplied', "The name of the member's Credential."],
  ['login.status.claim', 'The controller process that made the claim.'],
])('kubectl explain %s prints the descriptions', async (field, description) => {
  const explain = async () => (await plane.kubectl(['explain', field])).stdout.replace(/\s+/g, ' ')
  // The API server publishes a CRD's schema a moment after the CRD is established.
  await expect.poll(explain, { timeout: 60_000 }).toContain(description)
  expect(await explain()).not.toContain('<no description>')
})
