/**
 * `kubectl mint --to-secret`. It sets the keys `username` and `password` of a Secret with the user's own Kubernetes
 * credentials, and keeps the other keys. It rejects a Secret that belongs to an account, a Login or another controller.
 */

import { randomUUID } from 'node:crypto'
import { setTimeout as pause } from 'node:timers/promises'
import { isOk, JSON_BODY } from '../../src/client/exchange.ts'
import { codeOf } from '../../src/core/error-code.ts'
import { parseJson, textAt } from '../../src/core/json.ts'
import { encodeData } from '../../src/core/text.ts'
import type { ObjectMeta } from '../../src/k8s/objects.ts'
import { redactedReason } from '../../src/k8s/redact.ts'
import type { ClusterTransport } from './connection.ts'
import { BY_STATUS, EXIT, KubectlError } from './exit-codes.ts'
import { claimKeys, FIELD_MANAGER, type ManagedFields } from './field-manager.ts'
import { BASE_URL } from './kubectl.ts'

interface Secret {
  readonly metadata: ObjectMeta & { readonly managedFields?: readonly ManagedFields[] }
  readonly data?: Readonly<Record<string, string>>
}

interface Pair {
  readonly username: string
  readonly password?: string
}

/** The labels of Secrets that mintonce writes. */
const RESERVED = {
  'credentials.cozystack.io/account': "an account's Secret, which must never hold a password",
  'delivery.credentials.cozystack.io/login': "a Login's Secret",
}

/** Describes what manages a Secret, or returns undefined if the plugin may write to it. */
function describeOwner({ labels = {}, ownerReferences = [] }: ObjectMeta): string | undefined {
  const [, reserved] = Object.entries(RESERVED).find(([label]) => label in labels) ?? []
  const owner = ownerReferences.find(({ controller }) => controller)
  return reserved ?? (owner && `the Secret of ${owner.kind} ${owner.name}`)
}

const ATTEMPTS = 5
const PAUSE_MS = 200

/** The API server has rejected a request for the Secret. After minting, only `code` is shown, not the message. */
class WriteRejected extends KubectlError {
  readonly code: string

  constructor(status: number, message: string) {
    super(BY_STATUS[status] ?? EXIT.failed, message)
    this.code = `HTTP_${status}`
  }
}

function mayBeTransient(error: unknown): boolean {
  if (error instanceof WriteRejected) return /^HTTP_(404|408|409|429|5..)$/.test(error.code)
  return (
    !(error instanceof KubectlError) || error.exitCode === EXIT.unknown || error.exitCode === EXIT.unavailable
  )
}

/** `--to-secret`: proves by a dry run that the Secret can be written, and returns the function that writes it. */
export async function prepareSecret(
  cluster: ClusterTransport,
  { namespace, name }: { readonly namespace: string; readonly name: string },
  timeoutMs: number | undefined,
): Promise<(pair: Pair) => Promise<void>> {
  async function send(method: string, path: string, secret?: Secret, stored?: Secret) {
    const body = secret && { body: JSON.stringify(secret), headers: JSON_BODY }
    const url = `${BASE_URL}/api/v1/namespaces/${namespace}/secrets${path}`
    const response = await cluster.exchange({ method, url, ...body }, timeoutMs)
    const object = parseJson(response.text)
    if (isOk(response) && textAt(object, 'kind') === 'Secret') return object as Secret
    if (response.status === 404 && method === 'GET') return undefined
    const reason = secret ? redactedReason(object, [secret, stored ?? {}]) : textAt(object, 'message')
    throw new WriteRejected(response.status, reason || `the response (${response.status}) is not a Secret`)
  }

  async function write({ username, password = '' }: Pair, isDryRun: boolean): Promise<void> {
    const old = await send('GET', `/${name}`)
    const owner = old && describeOwner(old.metadata)
    if (owner) throw new KubectlError(EXIT.conflict, `this is ${owner}: choose another name`)
    // The old resourceVersion makes the update fail if the Secret has changed since.
    const data = { ...old?.data, username: encodeData(username), password: encodeData(password) }
    const metadata = old
      ? { ...old.metadata, managedFields: claimKeys(old.metadata.managedFields) }
      : { name }
    const secret = { apiVersion: 'v1', kind: 'Secret', ...old, metadata, data }
    const query = `?fieldManager=${FIELD_MANAGER}${isDryRun ? '&dryRun=All' : ''}`
    await (old ? send('PUT', `/${name}${query}`, secret, old) : send('POST', query, secret))
  }

  /**
   * Writes the Secret, and retries transient failures. The write can be repeated safely, and giving up would lose the
   * password.
   */
  async function insist(pair: Pair, isDryRun: boolean, attempt = 1): Promise<void> {
    try {
      await write(pair, isDryRun)
    } catch (error) {
      // Nothing can be lost before minting, so only a conflict is worth waiting for.
      if (!mayBeTransient(error) || attempt === ATTEMPTS || (isDryRun && codeOf(error) !== 'HTTP_409'))
        throw error
      await pause(PAUSE_MS * 2 ** attempt)
      await insist(pair, isDryRun, attempt + 1)
    }
  }

  // The dry run uses a new value, so that an immutable Secret rejects it.
  await insist({ username: 'dry-run', password: randomUUID() }, true).catch((error: Error) => {
    const code =
      error instanceof KubectlError && error.exitCode !== EXIT.unknown ? error.exitCode : EXIT.unavailable
    throw new KubectlError(
      code,
      `error: --to-secret ${name}: ${error.message.replace(/^error: /, '')}. Nothing was minted`,
    )
  })
  return (pair) => insist(pair, false)
}
