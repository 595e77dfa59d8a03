/** Keeps one AccountSet's database open between reconciliations, and follows changes of its admin Secret. */
import { isDeepStrictEqual } from 'node:util'
import type { PublicCa } from '../../../core/client-tls.ts'
import { isFresh } from '../../../core/time-limit.ts'
import { findLegacyDatabaseName, findLegacyUsername } from '../../../databases/admin-secret/credentials.ts'
import { readEndpoint, toAddress } from '../../../databases/admin-secret/endpoint.ts'
import { EndpointError } from '../../../databases/admin-secret/endpoint-error.ts'
import { withLostRotationHint } from '../../../databases/admin-secret/lost-rotation.ts'
import { type PasswordTime, readPasswordTime } from '../../../databases/admin-secret/rotation.ts'
import type { Database } from '../../../databases/database.ts'
import type { AdminPasswords, Endpoint, PasswordSource } from '../../../databases/endpoint.ts'
import type { AccountSet } from '../../../k8s/crds/account-set.ts'
import type { ForClients } from '../kubernetes/account-secret.ts'
import { isOperatorsCa, readClientCa } from '../kubernetes/client-ca.ts'
import { describeTunnelEnd, type TunnelEnd } from '../kubernetes/tunnel.ts'
import { type LegacyNames, resolveLegacyNames } from './legacy-names.ts'
import type { OperatorServices } from './services.ts'
import type { Problem } from './status.ts'

/** The settings that the account Secrets publish to clients, and the database or why it cannot be used. */
export type DatabaseOrProblem = ForClients & ({ readonly database: Database } | { readonly problem: Problem })

interface Open {
  readonly database: Database
  readonly address: string
  readonly clientCa: PublicCa
  readonly sharesCa: boolean
  readonly tunnelEnd: TunnelEnd
  /** The endpoint without its passwords, so that a new password alone keeps the connection and any grants in progress. */
  readonly endpoint: Endpoint
  /** The settings as read from the admin Secret, before `resolveLegacyNames`. They also lack the passwords. */
  readonly given: { readonly endpoint: Endpoint; readonly legacy: LegacyNames }
  /** The current admin passwords. They are updated in place, and the database reads them at each login. */
  readonly latest: { passwords: AdminPasswords }
  /**
   * When the admin password was set, for the metric of its age. Undefined without a password, or with `adminAuth: token`.
   */
  readonly passwordTime: PasswordTime | undefined
  /** The AccountSet that `endpoint` comes from, and when its Secrets were read. */
  readonly set: Pick<AccountSet, 'metadata' | 'spec'>
  readonly readAt: number
}

function splitPasswords({ password, otherPasswords, passwordHint, ...endpoint }: Endpoint) {
  return { endpoint, passwords: { password, otherPasswords, passwordHint } }
}

/** Reads the admin Secret and the CA Secret. Throws an `EndpointError` if either is missing or unusable. */
async function readSecrets(cluster: OperatorServices['cluster'], set: AccountSet) {
  const { namespace } = set.metadata
  async function readSecret(name: string, field: string) {
    const secret = await cluster.getSecret({ namespace, name })
    if (secret) return secret
    throw new EndpointError(
      `Secret "${name}" does not exist in namespace ${namespace}: create it, or correct spec.server.${field}`,
    )
  }
  const spec = set.spec.server
  const admin = await readSecret(spec.adminSecret, 'adminSecret')
  const ca = spec.tls?.caSecret ? await readSecret(spec.tls.caSecret, 'tls.caSecret') : undefined
  const legacy = { username: findLegacyUsername(spec, admin), database: findLegacyDatabaseName(spec, admin) }
  const { endpoint, passwords } = splitPasswords(
    withLostRotationHint(readEndpoint(set, admin, ca), set, admin),
  )
  return { admin, ca, given: { endpoint, legacy }, passwords }
}

const reportsRejectedLogin = ({ status }: AccountSet): boolean =>
  status?.conditions?.some(({ reason }) => reason === 'LoginRefused') === true

export type DatabaseCache = ReturnType<typeof createDatabaseCache>

export function createDatabaseCache({ cluster, openDatabase, now, resyncMs }: OperatorServices) {
  let open: Open | undefined
  let hasOpened = false
  let adminSecretVersion: string | undefined

  /**
   * Returns the source from which the database gets its admin passwords. After a rejected login, `refresh` finds a
   * rotated password at once, before the reconciliation reports a problem.
   */
  function followPasswords(latest: Open['latest']): PasswordSource {
    async function refresh(): Promise<void> {
      const before = open
      // The database that is asking has been closed or replaced.
      if (before?.latest !== latest) return
      // An error is ignored here, because the next reconciliation encounters it too and reports it.
      const read = await readSecrets(cluster, before.set).catch(() => undefined)
      // A password for another server or user must not be sent to this one.
      if (read && isDeepStrictEqual(read.given, before.given)) latest.passwords = read.passwords
    }
    return { current: () => latest.passwords, refresh }
  }

  /**
   * Reads the Secrets again, and opens the database. An open database is kept if its endpoint is unchanged, passwords
   * aside.
   */
  async function reopen(set: AccountSet): Promise<DatabaseOrProblem> {
    const { metadata, spec } = set
    const readAt = now()
    const { admin, ca, given, passwords } = await readSecrets(cluster, set)
    adminSecretVersion = admin.metadata.resourceVersion
    const resolved =
      open && isDeepStrictEqual(given, open.given)
        ? open
        : await resolveLegacyNames(openDatabase, { ...given.endpoint, ...passwords }, given.legacy)
    if ('problem' in resolved) {
      await close()
      return resolved
    }
    const { endpoint } = splitPasswords(resolved.endpoint)
    const address = toAddress(set, endpoint)
    const clientCa = await readClientCa(spec.server, ca ?? admin, (name) =>
      cluster.getSecret({ namespace: metadata.namespace, name }),
    )
    if (!isDeepStrictEqual(endpoint, open?.endpoint)) await close()
    const latest = open?.latest ?? { passwords }
    latest.passwords = passwords
    const hasLastingPassword = passwords.password !== undefined && spec.server.adminAuth !== 'token'
    // After a restart, the status tells the connection pool that these passwords are already failing. That applies only
    // to the first opening, because the settings may have changed before a later one.
    const wasRejected = !hasOpened && reportsRejectedLogin(set)
    hasOpened = true
    open = {
      database:
        open?.database ??
        openDatabase({ ...endpoint, ...passwords, passwordSource: followPasswords(latest), wasRejected }),
      address,
      clientCa,
      sharesCa: isOperatorsCa(clientCa, endpoint.tls),
      tunnelEnd: describeTunnelEnd(set, endpoint),
      endpoint,
      given,
      latest,
      passwordTime: hasLastingPassword ? readPasswordTime(admin) : undefined,
      set: { metadata, spec },
      readAt,
    }
    return open
  }

  async function close(): Promise<void> {
    const database = open?.database
    open = undefined
    // A broken connection may also fail to close.
    await database?.close().catch(() => undefined)
  }

  /**
   * Returns the database for the AccountSet. The admin Secret is read again only after `resyncMs`, after a change of
   * `spec.server` or with `mustRead`, so that applying a password does not wait for that read.
   */
  async function reach(set: AccountSet, mustRead: boolean): Promise<DatabaseOrProblem> {
    const isCurrent =
      isFresh(open?.readAt, resyncMs, now()) && isDeepStrictEqual(open?.set.spec.server, set.spec.server)
    if (open && isCurrent && !mustRead) return open
    try {
      return await reopen(set)
    } catch (error) {
      if (!(error instanceof EndpointError)) throw error
      await close()
      return { problem: { reason: 'AdminSecretUnusable', message: error.message } }
    }
  }

  return {
    reach,
    close,
    passwordTime: () => open?.passwordTime,
    adminSecretVersion: () => adminSecretVersion,
  }
}
