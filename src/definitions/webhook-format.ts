import { filledAt, type Json, own, textAt } from '../core/json.ts'
import { fail } from '../core/result.ts'
import type { NamedFormat } from '../formats/format.ts'
import { FieldError } from './fields.ts'
import { readWebhook, type WebhookContext } from './webhook.ts'

/**
 * Matches a value that stays on one line. It excludes characters that could end a line in an engine's configuration,
 * and lone surrogates.
 */
const ONE_LINE = /^[^\p{Cc}\p{Cs}\p{Zl}\p{Zp}]+$/u

/**
 * Parses the format `{kind: Webhook, name, webhook: {clientConfig, timeoutSeconds, storesPlaintext}}`, for which a
 * server computes the value to store. The server receives the password, so it must be trusted. Any error in a call is
 * `webhook_failed`, and nothing is stored.
 */
export function readWebhookFormat(
  block: Json,
  path: string,
  { definition, webhooks }: WebhookContext,
): NamedFormat {
  const name = filledAt(block, 'name')
  if (!name) throw new FieldError(`${path}.name`, 'required: the format name to send to the webhook')
  const field = `${path}.webhook`
  const webhook = readWebhook(block.webhook, field, webhooks, ['storesPlaintext'])
  const storesPlaintext = own(block.webhook, 'storesPlaintext') ?? false
  if (typeof storesPlaintext !== 'boolean')
    throw new FieldError(`${field}.storesPlaintext`, 'must be true or false')
  const reject = (why: string) => fail({ reason: 'webhook_failed', definition, field, why })
  return {
    name,
    storesPlaintext,
    canonical: ONE_LINE,
    reject,
    async derive({ username, password }, { signal }) {
      const request = { format: name, username, password }
      const reply = await webhooks.ask(webhook, { kind: 'FormatReview', request }, signal)
      return reply.ok ? (textAt(reply.response, 'value') ?? reject('returned no value')) : reject(reply.why)
    },
  }
}
