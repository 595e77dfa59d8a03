import { type Json, own } from '../core/json.ts'
import { fail } from '../core/result.ts'
import type { NamedFormat } from '../formats/format.ts'
import { readWebhook, type WebhookContext } from './webhook.ts'

export type ReadFormat =
  | { readonly ok: true; readonly format: NamedFormat }
  | { readonly ok: false; readonly field: string; readonly problem: string }

/** Excludes characters that could end a line in an engine's configuration, and lone surrogates. */
const ONE_LINE = /^[^\p{Cc}\p{Cs}\p{Zl}\p{Zp}]+$/u

/**
 * `{kind: Webhook, name, webhook: {clientConfig, timeoutSeconds, storesPlaintext}}`: a server computes the
 * value to store. It receives the password, so it must be trusted. Any error is `webhook_failed`, and nothing
 * is stored.
 */
export function readWebhookFormat(
  block: Json,
  path: string,
  { definition, webhooks }: WebhookContext,
): ReadFormat {
  const name = own(block, 'name')
  if (typeof name !== 'string' || name === '') {
    return { ok: false, field: `${path}.name`, problem: 'required: the format name to send to the webhook' }
  }
  const field = `${path}.webhook`
  const read = readWebhook(own(block, 'webhook'), field, webhooks, ['storesPlaintext'])
  if (!read.ok) return read
  const storesPlaintext = own(read.block, 'storesPlaintext') ?? false
  if (typeof storesPlaintext !== 'boolean') {
    return { ok: false, field: `${field}.storesPlaintext`, problem: 'must be true or false' }
  }
  const refuse = (why: string) => fail({ reason: 'webhook_failed', definition, field, why })
  return {
    ok: true,
    format: {
      name,
      storesPlaintext,
      canonical: ONE_LINE,
      refuse,
      async derive({ username, password }, { signal }) {
        const review = { kind: 'FormatReview', request: { format: name, username, password } } as const
        const asked = await webhooks.ask(read.webhook, review, signal)
        if (!asked.ok) return refuse(asked.why)
        const value = own(asked.response, 'value')
        return typeof value === 'string' ? value : refuse('returned no value')
      },
    },
  }
}
