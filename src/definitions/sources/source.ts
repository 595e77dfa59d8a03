/**
 * The interface of an account source, and the parsing of its `owner`. A source is one item of
 * `spec.credentials.accounts` in an ApplicationDefinition, and yields usernames for each HelmRelease of that kind.
 */
import type { Json } from '../../core/json.ts'
import { FieldError } from '../fields.ts'
import type { BoundSource, Owner } from '../rules.ts'
import type { WebhookContext } from '../webhook.ts'

/** One kind of account source. */
export interface SourceKind {
  readonly kind: string
  readonly fields: readonly string[]
  /** Parses one entry of `spec.credentials.accounts`. Throws a FieldError. */
  readonly parse: (entry: Json, field: string, context: WebhookContext) => Omit<BoundSource, 'kind'>
}

/** Returns the `owner` of an entry, which defaults to `tenant`, or undefined for an invalid value. */
export function ownerOf(entry: Json): Owner | undefined {
  const owner = entry.owner ?? 'tenant'
  return owner === 'tenant' || owner === 'platform' ? owner : undefined
}

export function readOwner(entry: Json, field: string): Owner {
  const owner = ownerOf(entry)
  if (owner === undefined) throw new FieldError(`${field}.owner`, 'must be tenant or platform')
  return owner
}
