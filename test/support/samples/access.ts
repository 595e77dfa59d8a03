/** A cluster for `mintonce access`, as the API server and the mint service list it. */
import { nameBlock } from '../../../src/credentials/team/block.ts'
import type { Anything } from '../kube.ts'

export const GROUP = 'credentials.cozystack.io'
const DELIVERY = 'delivery.credentials.cozystack.io/v1alpha1'
const RBAC = 'rbac.authorization.k8s.io'
export const AT = '2026-03-01T12:00:00Z'

export const applied = (status: string, reason: string) => [
  { type: 'Applied', status, reason, message: 'why' },
]

/** An applied password that `jane` has minted, unless `status` differs. */
export const credential = (
  namespace: string,
  name: string,
  spec: object = {},
  status: object = {},
): Anything => ({
  apiVersion: `${GROUP}/v1alpha1`,
  kind: 'Credential',
  metadata: { namespace, name, uid: `${namespace}-${name}`, resourceVersion: '7' },
  spec: { user: name.split('.').at(-1), accountSet: name.split('.')[0], ...spec },
  status: {
    password: { origin: 'Minted', at: AT, by: 'jane' },
    history: [{ operation: 'Mint', at: AT, by: 'jane' }],
    conditions: applied('True', 'Applied'),
    ...status,
  },
})

export const team = (namespace: string, name: string, status: object = {}): Anything =>
  credential(
    namespace,
    name,
    { user: '', team: name },
    { password: { origin: 'NotIssued' }, history: [], ...status },
  )

export const accountSet = (namespace: string, spec: object = {}, status: object = {}): Anything => ({
  apiVersion: DELIVERY,
  kind: 'AccountSet',
  metadata: { namespace, name: 'orders' },
  spec: { server: { engine: 'postgresql', adminSecret: 'admin' }, ...spec },
  status: { observedGeneration: 1, otherUsers: { count: 1, names: ['postgres'] }, ...status },
})

export const login = (namespace: string, credentials: object): Anything => ({
  apiVersion: DELIVERY,
  kind: 'Login',
  metadata: { namespace, name: 'orders' },
  spec: { credentials, secret: { name: 'orders-db' } },
})

export const block = (namespace: string, data: Anything, name = nameBlock(data.person)): Anything => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { namespace, name, labels: { [`${GROUP}/block`]: 'true' } },
  data,
})

/** A ClusterRole if `namespace` is undefined. */
export const role = (namespace: string | undefined, name: string, rules: readonly object[]): Anything => ({
  apiVersion: `${RBAC}/v1`,
  kind: namespace ? 'Role' : 'ClusterRole',
  metadata: { namespace, name },
  rules,
})

/** A ClusterRoleBinding if `namespace` is undefined. */
export const binding = (
  namespace: string | undefined,
  name: string,
  to: Anything,
  ...subjects: readonly object[]
): Anything => ({
  apiVersion: `${RBAC}/v1`,
  kind: namespace ? 'RoleBinding' : 'ClusterRoleBinding',
  metadata: { namespace, name },
  roleRef: { apiGroup: RBAC, kind: to.kind, name: to.metadata.name },
  subjects,
})

export const minting = (...resourceNames: readonly string[]) => [
  { apiGroups: [GROUP], resources: ['credentials/mint'], verbs: ['create'], resourceNames },
]

export const EVERYTHING = role(undefined, 'everything', [
  { apiGroups: ['*'], resources: ['*'], verbs: ['*'] },
])

/**
 * Has 100 Credentials and 50 bindings for each unit of `size`. Half of them are in one namespace, where a product of
 * subjects and accounts would be largest.
 */
export function company(size: number): Anything[] {
  const tls = { mode: 'verify-full', ca: 'A'.repeat(1200) }
  const history = Array.from({ length: 10 }, (_, index) => ({
    operation: index % 2 === 0 ? 'Mint' : 'Revoke',
    at: AT,
    by: 'somebody@example.org',
    expiresAt: AT,
    reason: `INC-${2000 + index}`,
  }))
  const units = Array.from({ length: size }, (_, unit) => {
    const namespace = unit % 2 === 0 ? 'db' : `db-${unit}`
    const set = `set-${unit}`
    const name = `${set}.analysts`
    const people = Array.from({ length: 97 }, (_, index) => `person-${unit}-${index}`)
    const teams = [{ name: 'analysts', access: 'read', maxTTL: '8h', notAfter: '2999-01-01T00:00:00Z' }]
    const accounts = [{ name: 'web', access: 'owner', deliverTo: `app-${unit}/orders` }]
    const names = [`${set}.web-a`, `${set}.web-b`]
    const minter = role(namespace, name, minting(name))
    return [
      { ...accountSet(namespace, { accounts, teams }), metadata: { namespace, name: set } },
      login(`app-${unit}`, { namespace, names }),
      block(namespace, { person: `leaver-${unit}` }),
      team(namespace, name),
      ...names.map((each) => credential(namespace, each, { tls }, { history })),
      ...people.map((person) =>
        credential(namespace, `${name}.${person}`, { team: name, person, tls }, { history }),
      ),
      minter,
      ...people.slice(0, 50).map((person, index) => {
        const subject = { kind: 'User', name: person }
        return binding(
          index % 10 === 0 ? undefined : namespace,
          person,
          index % 2 === 0 ? EVERYTHING : minter,
          subject,
        )
      }),
    ]
  })
  return [EVERYTHING, ...units.flat()]
}
