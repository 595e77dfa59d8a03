import type { Json } from '../../core/json.ts'
import type { BoundSource } from '../rules.ts'
import type { WebhookContext } from '../webhook.ts'

/** Parses one entry of `spec.credentials.accounts`. */
type SourceParser = (entry: Json, field: string, context: WebhookContext) => ParsedSource

export type ParsedSource =
  | { readonly ok: true; readonly source: BoundSource }
  | { readonly ok: false; readonly field: string; readonly problem: string }

/** One kind of account source. Adding one is a file and a line in the table. */
export interface SourceKind {
  readonly kind: string
  readonly fields: readonly string[]
  readonly parse: SourceParser
}
