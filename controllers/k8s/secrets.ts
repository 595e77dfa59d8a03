/** Reads a Secret and builds the request that writes one, for both controllers and `mintonce rotate-admin`. */
import type { Fetch } from '../../src/core/deps.ts'
import type { Name } from '../../src/k8s/crds/login.ts'
import type { Secret, StoredSecret } from '../../src/k8s/objects.ts'
import type { SecretValues } from '../../src/k8s/redact.ts'
import { unless } from './call-error.ts'
import { type ApiRequest, requestObject } from './client.ts'
import { secretsPath } from './paths.ts'

export function getSecret(fetch: Fetch, { namespace, name }: Name): Promise<StoredSecret | undefined> {
  const request = { what: `read Secret ${name}`, path: secretsPath(namespace, name) }
  return requestObject<StoredSecret>(fetch, request).catch(unless(404))
}

/** The request that creates `secret`, or replaces `stored` with it. The API server keeps the managed fields. */
export function toSecretWrite(
  secret: Secret,
  stored: SecretValues | undefined,
  query: { readonly fieldManager: string; readonly dryRun?: 'All' },
): ApiRequest {
  const { managedFields: _managedFields, ...metadata } = secret.metadata
  const { namespace = '', name } = metadata
  const write = { what: `write Secret ${name}`, query, body: { ...secret, metadata } }
  return stored
    ? { ...write, method: 'PUT', path: secretsPath(namespace, name), stored }
    : { ...write, method: 'POST', path: secretsPath(namespace) }
}
