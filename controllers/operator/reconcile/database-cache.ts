/** Keeps one AccountSet's database open between reconciliations, and follows changes of its admin Secret. */
import { hash } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import type { PublicCa } from '../../../src/core/client-tls.ts'
import { isFresh } from '../../../src/core/time-limit.ts'
import type { AccountSet } from '../../../src/k8s/crds/account-set.ts'
import { findLegacyDatabaseName, findLegacyUsername } from '../../databases/admin-secret/credentials.ts'
import { readEndpoint, toAddress } from '../../databases/admin-secret/endpoint.ts'
import { EndpointError } from '../../databases/admin-secret/endpoint-error.ts'
import { withLostRotationHint } from '../../databases/admin-secret/lost-rotation.ts'
import { type PasswordTime, readPasswordTime } from '../../databases/admin-secret/rotation.ts'
import type { Database } from '../../databases/database.ts'
import type { AdminPasswords, Endpoint, HostAndPort, PasswordSource } from '../../databases/endpoint.ts'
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
  readAt: number
  /** A digest of everything that the other fields come from. Undefined if the clients' CA has a Secret of its own. */
  readonly source: string | undefined
}

type Settings = Pick<Open, 'endpoint' | 'given' | 'latest' | 'set'>

function splitPasswords({ password, otherPasswords, passwordHint, ...endpoint }: Endpoint) {
  return { endpoint, passwords: { password, otherPasswords, passwordHint } }
}

/** Reads the admin Secret and the CA Secret. Throws an `EndpointError` if either is missing. */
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
  const source = spec.clientTLS?.caSecret ? undefined : hash('sha256', JSON.stringify([spec, admin, ca]))
  return { admin, ca, source }
}

/** Throws an `EndpointError` if a Secret is unusable. */
function parseSecrets(set: AccountSet, { admin, ca }: Awaited<ReturnType<typeof readSecrets>>) {
  const spec = set.spec.server
  const legacy = { username: findLegacyUsername(spec, admin), database: findLegacyDatabaseName(spec, admin) }
  const { endpoint, passwords } = splitPasswords(
    withLostRotationHint(readEndpoint(set, admin, ca), set, admin),
  )
  return { given: { endpoint, legacy }, passwords }
}

/**
 * Returns the source from which the database gets its admin passwords. After a rejected login, `refresh` finds a
 * rotated password at once, before the reconciliation reports a problem.
 */
function followPasswords(
  cluster: OperatorServices['cluster'],
  latest: Open['latest'],
  getLast: () => Settings | undefined,
): PasswordSource {
  async function refresh(): Promise<void> {
    const before = getLast()
    // The database that is asking has been replaced.
    if (before?.latest !== latest) return
    // An error is ignored here, because the next reconciliation encounters it too and reports it.
    const read = await readSecrets(cluster, before.set)
      .then((secrets) => parseSecrets(before.set, secrets))
      .catch(() => undefined)
    // A password for another server or user must not be sent to this one.
    if (read && isDeepStrictEqual(read.given, before.given)) latest.passwords = read.passwords
  }
  return { current: () => latest.passwords, refresh }
}

const reportsRejectedLogin = ({ status }: AccountSet): boolean =>
  status?.conditions?.some(({ reason }) => reason === 'LoginRefused') === true

/** How long the admin credentials are kept after their Secret has gone, and how long a deletion uses them. */
export const KEEP_CREDENTIALS_MS = 10 * 60_000

export type DatabaseCache = ReturnType<typeof createDatabaseCache>

export function createDatabaseCache({ cluster, openDatabase, now, resyncMs }: OperatorServices) {
  let open: Open | undefined
  /** The settings that were opened last. They outlast the admin Secret, which a namespace may lose before its AccountSet. */
  let last: Settings | undefined
  /** Since when the Secrets have been missing or unusable. */
  let lostAt: number | undefined
  let hasOpened = false
  let adminSecretVersion: string | undefined

  const sourceOf = (latest: Open['latest']) => followPasswords(cluster, latest, () => last)

  /**
   * Reads the Secrets again, and opens the database. An open database is kept if its endpoint is unchanged, passwords
   * aside.
   */
  async function reopen(set: AccountSet): Promise<Open | { readonly problem: Problem }> {
    const { metadata, spec } = set
    const readAt = now()
    const secrets = await readSecrets(cluster, set)
    const { admin, ca, source } = secrets
    if (source !== undefined && open?.source === source) return Object.assign(open, { readAt })
    const { given, passwords } = parseSecrets(set, secrets)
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
        openDatabase({ ...endpoint, ...passwords, passwordSource: sourceOf(latest), wasRejected }),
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
      source,
    }
    last = open
    lostAt = undefined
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
  async function connect(set: AccountSet, mustRead: boolean): ReturnType<typeof reopen> {
    const isCurrent =
      isFresh(open?.readAt, resyncMs, now()) && isDeepStrictEqual(open?.set.spec.server, set.spec.server)
    if (open && isCurrent && !mustRead) return open
    try {
      return await reopen(set)
    } catch (error) {
      if (!(error instanceof EndpointError)) throw error
      await close()
      lostAt ??= now()
      if (now() - lostAt >= KEEP_CREDENTIALS_MS) last = undefined
      return { problem: { reason: 'AdminSecretUnusable', message: error.message } }
    }
  }

  /** Returns the last endpoint, for a deleted AccountSet. It reads the Secrets only if there is none. */
  async function recall(
    set: AccountSet,
  ): Promise<{ readonly endpoint: Endpoint } | { readonly problem: Problem }> {
    const settings = last ?? (await connect(set, true).finally(close))
    if ('problem' in settings) return settings
    const { endpoint, latest } = settings
    return { endpoint: { ...endpoint, ...latest.passwords, passwordSource: sourceOf(latest) } }
  }

  return {
    reach: (set: AccountSet, mustRead: boolean): Promise<DatabaseOrProblem> => connect(set, mustRead),
    recall,
    lastEndpoint: (): HostAndPort | undefined => last?.endpoint,
    close,
    passwordTime: () => open?.passwordTime,
    adminSecretVersion: () => adminSecretVersion,
  }
}
