/** An AccountSet, and each edit of it that deploy/operator/risky-edits.yaml denies. */

import { mergePatch } from '../../cli/sandbox/patch.ts'
import { CONFIRM_ANNOTATION } from '../../controllers/core/confirmation.ts'
import { ACCOUNT_SET_API_VERSION } from '../../src/k8s/crds/account-set.ts'
import { setsIn } from '../support/control-plane/account-set-place.ts'
import type { ControlPlane } from '../support/control-plane/start.ts'
import { adminOf } from '../support/kube.ts'

/** No operator may serve this namespace, because the tests write the statuses. */
export const NAMESPACE = 'other'

/** MySQL has every field but `role`. */
const SERVER = {
  engine: 'mysql',
  adminSecret: 'admin',
  host: 'orders',
  database: 'app',
  additionalDatabases: ['queue', 'cache'],
}
export const WEB = { name: 'web', access: 'write', deliverTo: 'shop/orders' }
export const JOBS = {
  name: 'jobs',
  memberOf: ['a', 'b'],
  privileges: ['SELECT', 'INSERT'],
  deliverTo: 'shop/orders',
}
export const JANE = { name: 'jane', access: 'owner' }
export const LEGACY = { name: 'legacy', adopt: true }
export const SPEC = { server: SERVER, accounts: [WEB, JOBS, JANE, LEGACY] }
export const TYPO = { server: { database: 'shpo' } }

/** The edit that changes one entry, or removes it. */
export const withEntry = (entry: object, changes: object | null) => ({
  accounts: SPEC.accounts.flatMap((each) =>
    each === entry ? (changes ? { ...each, ...changes } : []) : each,
  ),
})

export const confirmed = (value = 'yes') => ({ annotations: { [CONFIRM_ANNOTATION]: value } })

export const manifestOf = (name: string, edit: object = {}, metadata: object = {}) => ({
  apiVersion: ACCOUNT_SET_API_VERSION,
  kind: 'AccountSet',
  metadata: { name, namespace: NAMESPACE, ...metadata },
  spec: mergePatch(SPEC, edit),
})

export const withOtherPassword = (credential: string) => ({
  credential,
  username: 'any',
  state: 'Applied',
  hasOtherPassword: true,
})

/** Writes the status of an operator that has this reason. By default, clients inherit TLS, and `legacy` has its old password. */
export async function report(
  plane: ControlPlane,
  name: string,
  reason = 'Applied',
  changes: object = {},
): Promise<void> {
  const status = reason === 'Applied' ? 'True' : 'False'
  const ready = { type: 'Ready', status, reason, message: '', lastTransitionTime: '2030-01-01T00:00:00Z' }
  const users = [withOtherPassword(`${name}.legacy`)]
  await adminOf(plane.adminFetch).change(`${setsIn(NAMESPACE)}/${name}/status`, (set) => {
    set.status = { conditions: [ready], users, inheritedClientTLS: 'verify-full', ...changes }
  })
}

const BREAKS = 'can break the workloads that use the Login shop/orders'
export const changing = (field: string) => `changing spec.server.${field} ${BREAKS}`
export const reducing = (name: string) => `reducing the privileges of the account ${name} ${BREAKS}`
export const ABANDONING = 'removing the last entry of the Login shop/orders revokes its password'
export const ERASING = 'can erase the password that its user had before it was adopted'

/** One edit of each kind, as a merge patch of the spec, with a part of its denial. */
export const RISKY_EDITS: readonly (readonly [edit: object, risk: string])[] = [
  [{ server: { host: 'ordrs' } }, changing('host')],
  [{ server: { port: 3307 } }, changing('port')],
  [TYPO, changing('database')],
  [{ server: { clientHost: 'pooler' } }, changing('clientHost')],
  [{ server: { clientTLS: { mode: 'unspecified' } } }, changing('clientTLS')],
  [{ server: { tls: { mode: 'require' } } }, changing('tls.mode')],
  [
    { server: { additionalDatabases: ['queue'] } },
    `removing an item of spec.server.additionalDatabases ${BREAKS}`,
  ],
  [withEntry(WEB, { access: 'read' }), reducing('web')],
  [withEntry(JOBS, { memberOf: ['a'] }), reducing('jobs')],
  [withEntry(JOBS, { privileges: ['SELECT'] }), reducing('jobs')],
  [{ accounts: [JANE, LEGACY] }, ABANDONING],
  [withEntry(LEGACY, null), `.legacy ${ERASING}`],
]
