/** Observes the requests with which the mint service stores a verifier in the sandbox. */
import type { Fetch } from '../../src/core/deps.ts'
import { FORMAT, identifyDeclarer } from '../../src/credentials/secret/ownership.ts'
import { readRecord } from '../../src/credentials/secret/record.ts'
import type { Secret } from '../../src/k8s/objects.ts'

/**
 * Describes a write that stored a verifier. The description omits the Secret's data, which is the password itself in
 * the format `plaintext`.
 */
export interface VerifierWrite {
  readonly operation: string
  readonly namespace: string
  readonly secret: string
  readonly format: string
  /** The precondition of the request. Undefined if it created the Secret. */
  readonly requiredVersion: string | undefined
  readonly newVersion: string | undefined
}

const SECRETS = /^\/api\/v1\/namespaces\/[^/]+\/secrets(\/|$)/

export const observeWrites =
  (kube: Fetch, onWrite: (write: VerifierWrite) => void): Fetch =>
  async (request) => {
    if (!storesSecret(request)) return kube(request)
    const sent = await secretIn(request)
    const before = request.method === 'PUT' ? await secretIn(await kube(new Request(request.url))) : undefined
    const response = await kube(request)
    const entry = newestEntryOf(sent)
    // The record of a template does not describe the write.
    const format = entry?.wrote?.format ?? sent.metadata.annotations?.[FORMAT]
    if (response.ok && entry && format && hasNewVerifier(sent, before)) {
      const { namespace = '', name, resourceVersion } = (await secretIn(response)).metadata
      onWrite({
        operation: entry.operation,
        namespace,
        secret: name,
        format,
        requiredVersion: sent.metadata.resourceVersion,
        newVersion: resourceVersion,
      })
    }
    return response
  }

/** Whether the write stores a new verifier. A sync can update the metadata of a Secret and keep its verifier. */
function hasNewVerifier(sent: Secret, before: Secret | undefined): boolean {
  if (identifyDeclarer(sent) === 'template') return sent.data?.password !== before?.data?.password
  const id = newestEntryOf(sent)?.wrote?.id
  return id !== undefined && id !== newestEntryOf(before)?.wrote?.id
}

function storesSecret({ method, url }: Request): boolean {
  const { pathname, searchParams } = new URL(url)
  return (method === 'PUT' || method === 'POST') && SECRETS.test(pathname) && !searchParams.has('dryRun')
}

const secretIn = (message: Request | Response) => message.clone().json() as Promise<Secret>

const newestEntryOf = (secret: Secret | undefined) => readRecord(secret?.metadata.annotations)?.history[0]

export function describeWrite(write: VerifierWrite): string {
  const { operation, namespace, secret, format, requiredVersion, newVersion } = write
  const condition =
    requiredVersion === undefined
      ? `required that it did not exist (now resourceVersion ${newVersion})`
      : `required resourceVersion ${requiredVersion} (now ${newVersion})`
  return `${operation}: wrote Secret ${namespace}/${secret}, format ${format}, ${condition}`
}
