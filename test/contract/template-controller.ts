/** Cozystack's side of a CredentialTemplate, written from its documented rules and without any code of `src`. */
import { hash, randomUUID } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import type { Fetch } from '../../src/core/deps.ts'
import type { Anything } from '../support/kube.ts'
import type { Tenant } from './tenant.ts'

const KEY = 'credentials.cozystack.io/'

export const templatesOf = ({ namespace }: Tenant) =>
  `/apis/cozystack.io/v1alpha1/namespaces/${namespace}/credentialtemplates`

export const historyIn = (secret: Anything): Anything[] =>
  JSON.parse(secret?.metadata.annotations[`${KEY}history`] ?? '[]')

/** The only Secret that the controller leaves alone, for this stored value (base64) and history. */
export function secretOf(
  { apiVersion, kind, metadata: { name, uid }, spec }: Anything,
  password: string,
  history: Anything[],
) {
  const [{ operation, at, by }] = history
  const origin = ({ Create: 'NotIssued', Mint: 'Minted', Revoke: 'Revoked' } as Anything)[operation]
  const record = {
    format: spec.format.name,
    origin,
    at,
    by,
    history: JSON.stringify(history.slice(0, 10), ['operation', 'at', 'by']),
  }
  return {
    type: 'kubernetes.io/basic-auth',
    data: { username: btoa(spec.username), password },
    metadata: {
      name: `${name}.account`,
      labels: { ...spec.secret.labels, [`${KEY}account`]: 'true' },
      annotations: Object.fromEntries(Object.entries(record).map(([key, value]) => [KEY + key, value])),
      ownerReferences: [{ apiVersion, kind, name, uid, controller: true, blockOwnerDeletion: true }],
    },
  }
}

export const contentOf = ({
  type,
  data,
  metadata: { name, labels, annotations, ownerReferences },
}: Anything) => ({
  type,
  data,
  metadata: { name, labels, annotations, ownerReferences },
})

/** One pass of the controller or, with an operation, one call of the platform's own API. For the format sha256. */
export async function platformWrites(
  fetch: Fetch,
  acme: Tenant,
  name: string,
  operation?: 'Mint' | 'Revoke',
) {
  const [template, current] = await Promise.all([
    acme.admin.get(`${templatesOf(acme)}/${name}`),
    acme.secret(name),
  ])
  const password = randomUUID()
  const entry = { operation: operation ?? 'Create', at: '2026-01-01T00:00:00Z', by: 'platform' }
  const wanted =
    current && !operation
      ? secretOf(template, current.data.password, historyIn(current))
      : secretOf(template, btoa(hash('sha256', password)), [entry, ...historyIn(current)])
  if (current && isDeepStrictEqual(contentOf(current), wanted)) return { wrote: false, password }
  const path = current ? acme.secretPath(name) : `/api/v1/namespaces/${acme.namespace}/secrets`
  const answer = await fetch(
    new Request(`https://kubernetes.default.svc${path}`, {
      method: current ? 'PUT' : 'POST',
      headers: { 'Content-Type': 'application/json' },
      body: JSON.stringify({
        apiVersion: 'v1',
        kind: 'Secret',
        ...wanted,
        metadata: { ...current?.metadata, ...wanted.metadata },
      }),
    }),
  )
  const text = await answer.text()
  if (!answer.ok && answer.status !== 409) throw new Error(text)
  return { wrote: answer.ok, password }
}
