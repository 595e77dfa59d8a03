/** One mistake in each row, and what the team sees afterwards. docs/databases/accountsets.md lists those with an outage. */
import { CONFIRM_ANNOTATION } from '../../../controllers/core/confirmation.ts'
import { freePorts } from '../../support/processes/ports.ts'
import type { Application, Edit } from './application.ts'
import type { Engine } from './site.ts'

export interface Mistake {
  readonly name: string
  /** The default is PostgreSQL only. */
  readonly engines?: readonly Engine[]
  readonly given?: Edit
  /** The idle account has been revoked, instead of never having had a password. */
  readonly hasRotated?: boolean
  readonly edit?: Edit
  /** A mistake outside Git. */
  readonly act?: (application: Application) => Promise<unknown>
  /** The admission policy denies the edit, and the team confirms it. */
  readonly isRisky?: boolean
  /** The reason of the AccountSet. The default is `Applied`. */
  readonly set?: string
  /** The reason of the Login after a rotation is requested. */
  readonly login: string
  /** The error that pods get. */
  readonly outage?: RegExp
  /** With one account, a rotation rejects new connections until the pods are replaced. It runs after the revert. */
  readonly hasOneAccount?: boolean
  /** After the revert, a new pod can start with a revoked password. It never becomes ready, and is replaced. */
  readonly leavesStaleSecret?: boolean
}

export const ENGINES = ['postgresql', 'mariadb'] as const
/** The test servers listen only on 127.0.0.1, and nothing listens on this port. */
const WRONG = { host: '127.0.0.11', port: (await freePorts(1))[0] }

export const server =
  (changes: object): Edit =>
  ({ set }) =>
    Object.assign(set.spec.server, changes)
const adminSecret =
  (changes: object): Edit =>
  ({ admin }) =>
    Object.assign(admin.stringData, changes)
const entry =
  (changes: object): Edit =>
  ({ set }) =>
    Object.assign(set.spec.accounts[0], changes)
const names =
  (...list: readonly string[]): Edit =>
  ({ login }) =>
    Object.assign(login.spec.credentials, { names: list })
const all =
  (...edits: readonly Edit[]): Edit =>
  (...args) =>
    edits.map((edit) => edit(...args))

export const confirmed = (edit: Edit): Edit =>
  all(edit, ({ set }) => Object.assign(set.metadata, { annotations: { [CONFIRM_ANNOTATION]: 'yes' } }))
export const wrongDatabase: Edit = ({ set }, { id }) => Object.assign(set.spec.server, { database: `${id}x` })
export const otherServer: Edit = ({ set }, { otherPort }) =>
  Object.assign(set.spec.server, { port: otherPort })
export const oneAccount = all(entry({ users: 1 }), names('orders.web'))
export const renameAccountSet = all(
  ({ set }) => Object.assign(set.metadata, { name: 'sales' }),
  entry({ adopt: true }),
  names('sales.web-a', 'sales.web-b'),
)
const roleOnly: Edit = ({ set }, { id }) =>
  Object.assign(set.spec.accounts[0], { access: undefined, role: id })
const brokenImage: Edit = ({ deployment }) =>
  Object.assign(deployment.spec.template.spec.containers[0], { image: 'missing' })
const renameLogin: Edit = ({ set, login, deployment }, { id }) => {
  set.spec.accounts[0].deliverTo = `${id}/sales`
  login.metadata.name = 'sales'
  deployment.spec.template.spec.containers[0].env[0].valueFrom.secretKeyRef.name = 'sales'
}

const MARIADB = { engines: ['mariadb'] } as const
const WAITS = { login: 'WaitingForEngine' }
const UNREACHABLE = { ...WAITS, set: 'Unreachable' }
const NO_ADDRESS = { ...WAITS, set: 'AddressPending' }

// biome-ignore format: a table
export const MISTAKES: readonly Mistake[] = [
  { name: 'a typo in host', engines: ENGINES, edit: server({ host: WRONG.host }), isRisky: true, ...UNREACHABLE },
  { name: 'a typo in port', engines: ENGINES, edit: server({ port: WRONG.port }), isRisky: true, ...UNREACHABLE },
  { name: 'a typo in host, with one account', given: oneAccount, hasOneAccount: true, edit: server({ host: WRONG.host }), isRisky: true, ...UNREACHABLE },
  { name: 'a typo in host, with dual passwords', ...MARIADB, given: entry({ dualPassword: true }), edit: server({ host: WRONG.host }), isRisky: true, ...UNREACHABLE },
  { name: 'the port of another server that accepts the admin user', engines: ENGINES, hasRotated: true, edit: otherServer, isRisky: true, set: 'NotPrepared', ...WAITS },
  { name: 'a typo in database', edit: wrongDatabase, isRisky: true, set: 'UserPending', ...WAITS },
  { name: 'a typo in database', ...MARIADB, edit: wrongDatabase, isRisky: true, ...NO_ADDRESS },
  { name: 'a typo in database, with write access', given: entry({ access: 'write' }), edit: wrongDatabase, isRisky: true, set: 'UserPending', ...WAITS },
  { name: 'a typo in database, with a role', given: roleOnly, hasRotated: true, edit: wrongDatabase, isRisky: true, set: 'UserPending', ...WAITS },
  { name: 'a typo in database, with dual passwords', ...MARIADB, given: entry({ dualPassword: true }), edit: wrongDatabase, isRisky: true, set: 'AddressPending', login: 'Delivered' },
  { name: 'a database that the admin user cannot see', ...MARIADB, edit: server({ database: 'shpo' }), isRisky: true, ...NO_ADDRESS },

  { name: 'a typo in the host of the admin Secret', edit: adminSecret({ host: WRONG.host }), ...UNREACHABLE },
  { name: 'a typo in the port of the admin Secret', edit: adminSecret({ port: `${WRONG.port}` }), ...UNREACHABLE },
  { name: 'a typo in the database of the admin Secret', hasRotated: true, edit: adminSecret({ dbname: 'shopx' }), set: 'UserPending', ...WAITS },
  { name: 'a typo in the database of the admin Secret', ...MARIADB, edit: adminSecret({ dbname: 'shopx' }), ...NO_ADDRESS },
  { name: 'a typo in the admin username', edit: adminSecret({ username: 'mintocne' }), set: 'LoginRefused', ...WAITS },
  { name: 'a typo in adminSecret', edit: server({ adminSecret: 'amdin' }), isRisky: true, set: 'AdminSecretUnusable', ...WAITS },
  { name: 'a TLS mode that rejects the certificate', edit: server({ tls: { mode: 'verify-full' } }), isRisky: true, set: 'CertificateRefused', ...WAITS },

  { name: 'a typo in deliverTo', edit: entry({ deliverTo: 'shop/odrers' }), login: 'WaitingForAccount' },
  { name: 'a typo in the accounts of the Login', edit: names('orders.wbe-a', 'orders.wbe-b'), login: 'WaitingForAccount' },
  { name: 'a pruned AccountSet', edit: (manifests) => delete manifests.set, ...WAITS },
  { name: 'a deleted application Secret', act: ({ deleteSecret }) => deleteSecret('orders'), login: 'Delivered' },
  { name: 'a renamed Login, deliverTo and Secret reference', edit: renameLogin, leavesStaleSecret: true, login: 'Delivered' },
  { name: 'a broken image', edit: brokenImage, login: 'WaitingForPods' },
  { name: 'a broken image, with one account', given: oneAccount, hasOneAccount: true, edit: brokenImage, login: 'WaitingForRollout' },

  // The wrong host is a loopback address, whose clients would stop inheriting TLS.
  { name: 'a typo in clientHost', given: server({ clientTLS: { mode: 'require' } }), edit: server({ clientHost: WRONG.host }), isRisky: true, login: 'WaitingForPods', outage: /ECONNREFUSED/ },
  { name: 'a typo in database, with createDatabase', given: server({ createDatabase: true }), edit: wrongDatabase, isRisky: true, login: 'WaitingForPods', outage: /does not exist/ },
  { name: 'a lower access level', edit: entry({ access: 'read' }), isRisky: true, login: 'WaitingForPods', outage: /permission denied/ },
]
