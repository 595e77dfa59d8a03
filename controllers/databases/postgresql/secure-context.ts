/**
 * Shares one TLS context among the connections that have the same certificates. A context holds its own parsed copy of
 * each CA, and the bundle of a managed service can have a hundred.
 */
import { hash } from 'node:crypto'
import { createSecureContext, type SecureContext } from 'node:tls'
import type { Endpoint } from '../endpoint.ts'

type Certificates = Omit<Endpoint['tls'], 'mode'>

/** Each connection holds its context, so an entry lasts until the last of them is gone. */
const contexts = new Map<string, WeakRef<SecureContext>>()
const cleanup = new FinalizationRegistry<string>((digest) => {
  if (!contexts.get(digest)?.deref()) contexts.delete(digest)
})

/**
 * Returns the shared TLS context for these certificates, and creates it if necessary. Undefined if they are invalid,
 * which the driver then reports like any other connection failure.
 */
export function findSecureContext({ ca, cert, key }: Certificates): SecureContext | undefined {
  const digest = hash('sha256', JSON.stringify([ca, cert, key]))
  const known = contexts.get(digest)?.deref()
  if (known) return known
  try {
    const context = createSecureContext({ ca, cert, key })
    contexts.set(digest, new WeakRef(context))
    cleanup.register(context, digest)
    return context
  } catch {
    return undefined
  }
}
