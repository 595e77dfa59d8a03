/** Keeps one AccountSet's database open between reconciliations, and follows changes of its admin Secret. */
import { isDeepStrictEqual } from 'node:util'
import type { PublicCa } from '../../core/client-tls.ts'
import { isFresh } from '../../core/time-limit.ts'
import type { AccountSet } from '../account-set.ts'
import { readEndpoint, toAddress } from '../admin-secret/endpoint.ts'
import { EndpointError, findLegacyDatabaseName, findLegacyUsername } from '../admin-secret/keys.ts'
import type { Database, Endpoint } from '../database.ts'
import { readClientCa } from '../kubernetes/client-ca.ts'
import { type LegacyNames, resolveLegacyNames } from './legacy-names.ts'
import type { OperatorServices } from './services.ts'
import type { Problem } from './status.ts'

export type DatabaseOrProblem =
  | { readonly database: Database; readonly address: string; readonly clientCa: PublicCa }
  | { readonly problem: Problem; readonly address?: undefined; readonly clientCa?: undefined }

interface Open {
  readonly database: Database
  readonly address: string
  readonly clientCa: PublicCa
  readonly endpoint: Endpoint
  /** What the admin Secret has held. */
  readonly given: { readonly endpoint: Endpoint; readonly legacy: LegacyNames }
  /** The spec that `endpoint` comes from, and when its Secrets were read. */
  readonly spec: AccountSet['spec']['server']
  readonly readAt: number
}

export type DatabaseCache = ReturnType<typeof createDatabaseCache>

export function createDatabaseCache({ cluster, openDatabase, now, resyncMs }: OperatorServices) {
  let open: Open | undefined

  async function readSecret(namespace: string, name: string, field: string) {
    const secret = await cluster.getSecret({ namespace, name })
    if (secret) return secret
    throw new EndpointError(
      `Secret "${name}" does not exist in namespace ${namespace}: create it, or correct spec.server.${field}`,
    )
  }

  async function reopen(set: AccountSet): Promise<DatabaseOrProblem> {
    const { namespace } = set.metadata
    const spec = set.spec.server
    const readAt = now()
    const admin = await readSecret(namespace, spec.adminSecret, 'adminSecret')
    const ca = spec.tls?.caSecret ? await readSecret(namespace, spec.tls.caSecret, 'tls.caSecret') : undefined
    const legacy = {
      username: findLegacyUsername(spec, admin),
      database: findLegacyDatabaseName(spec, admin),
    }
    const given = { endpoint: readEndpoint(set, admin, ca), legacy }
    const resolved =
      open && isDeepStrictEqual(given, open.given)
        ? open
        : await resolveLegacyNames(openDatabase, given.endpoint, legacy)
    if ('problem' in resolved) {
      await close()
      return resolved
    }
    const { endpoint } = resolved
    const address = toAddress(set, endpoint)
    const clientCa = await readClientCa(spec, ca ?? admin, (name) => cluster.getSecret({ namespace, name }))
    if (!isDeepStrictEqual(endpoint, open?.endpoint)) await close()
    open = {
      database: open?.database ?? openDatabase(endpoint),
      address,
      clientCa,
      endpoint,
      given,
      spec,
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

  /** Reads the Secrets only now and then, so that a mint does not wait for that. */
  async function reach(set: AccountSet, mustRead: boolean): Promise<DatabaseOrProblem> {
    const isCurrent = isFresh(open?.readAt, resyncMs, now()) && isDeepStrictEqual(open?.spec, set.spec.server)
    if (open && isCurrent && !mustRead) return open
    try {
      return await reopen(set)
    } catch (error) {
      if (!(error instanceof EndpointError)) throw error
      await close()
      return { problem: { reason: 'AdminSecretUnusable', message: error.message } }
    }
  }

  return { reach, close }
}
