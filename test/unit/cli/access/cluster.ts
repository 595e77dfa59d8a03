import { reviewAccess } from '../../../../cli/access/access.ts'
import type { Report } from '../../../../cli/access/report.ts'
import type { Fetch } from '../../../../src/core/deps.ts'
import { serveLists } from '../../../support/in-memory/listed-cluster.ts'
import type { Anything } from '../../../support/kube.ts'
import {
  AT,
  accountSet,
  binding,
  block,
  credential,
  EVERYTHING,
  GROUP,
  login,
  minting,
  role,
  team,
} from '../../../support/samples/access.ts'

export interface Options extends Partial<Pick<Report, 'namespace' | 'person'>> {
  /** The URL of `--server`. */
  readonly url?: string
  readonly kubectlFlags?: readonly string[]
  readonly intercept?: (path: string, served: Response) => Response
}

export function review(
  objects: readonly Anything[],
  { namespace, person, url, intercept, kubectlFlags = [] }: Options = {},
) {
  const serve = serveLists(objects)
  const fetch: Fetch = async (request) => {
    const { pathname } = new URL(request.url)
    const found = await serve(request)
    const none = { apiVersion: `${GROUP}/v1alpha1`, kind: 'CredentialList', metadata: {}, items: [] }
    const served = !found.ok && pathname.endsWith('/credentials') ? Response.json(none) : found
    return intercept?.(pathname, served) ?? served
  }
  const mintService = { fetch, group: GROUP, serverCheck: url ? { url, isTunneled: false } : undefined }
  return reviewAccess({ fetch, mintService, now: () => Date.parse(AT) }, { namespace, person, kubectlFlags })
}

export const reasonsOf = (findings: Report['gaps']) => findings.map(({ reason }) => reason)
export const usersIn = ({ passwords }: Report) => passwords.map(({ username }) => username)
export const subjectsIn = ({ grants }: Report) => [...new Set(grants.map(({ subject }) => subject.name))]

export const TEAM = 'orders.analysts'
const CONTROLLER = 'system:serviceaccount:mintonce:mintonce-logins'
export const mintedBy = (by: string, more: object = {}) => ({
  history: [{ operation: 'Mint', at: AT, by, ...more }],
})
export const member = (person: string, status: object = {}) =>
  credential(
    'db',
    `${TEAM}.${person}-1`,
    { team: TEAM, person, user: `${person}_1` },
    { ...mintedBy(person), ...status },
  )

export const SPEC = {
  server: { engine: 'postgresql', adminSecret: 'admin', database: 'app' },
  accounts: [
    { name: 'web', role: 'app', memberOf: ['audit'], users: 1, deliverTo: 'shop/orders' },
    { name: 'contractor', access: 'write', notAfter: '2001-01-01T00:00:00Z' },
  ],
  teams: [{ name: 'analysts', access: 'read', maxTTL: '8h', notAfter: '2999-01-01T00:00:00Z' }],
}
export const ANALYSTS = role('db', 'analysts', minting(TEAM))
export const SCHEDULER = {
  kind: 'ServiceAccount',
  namespace: 'kube-system',
  name: 'generic-garbage-collector',
}
const SYSTEM = binding(undefined, 'system:controller:gc', EVERYTHING, SCHEDULER, {
  kind: 'User',
  name: 'mallory',
})
SYSTEM.metadata.labels = { 'kubernetes.io/bootstrapping': 'rbac-defaults' }
export const CLUSTER = [
  accountSet('db', SPEC, {
    otherUsers: { count: 22, names: ['postgres'] },
    strayUsers: [{ username: 'old', message: 'lock it' }],
  }),
  team('db', TEAM),
  member('maria', {
    password: { origin: 'Minted', expiresAt: '2026-03-01T20:00:00Z' },
    ...mintedBy('maria', { reason: 'INC-2041' }),
  }),
  credential('db', 'orders.web', { deliverTo: 'shop/orders' }, mintedBy(CONTROLLER)),
  credential('db', 'orders.contractor', {}, mintedBy('carl')),
  login('shop', { namespace: 'db', names: ['orders.web'] }),
  block('db', { person: 'li', by: 'sam', at: AT, reason: 'left' }),
  EVERYTHING,
  ANALYSTS,
  SYSTEM,
  binding('db', 'analysts', ANALYSTS, { kind: 'Group', name: 'analysts' }),
  binding('shop', 'owners', EVERYTHING, { kind: 'User', name: 'olga' }),
  binding('elsewhere', 'owners', EVERYTHING, { kind: 'User', name: 'eve' }),
]
