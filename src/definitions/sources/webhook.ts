import { isObject, type Json, own } from '../../core/json.ts'
import { countTenants, type Declared, MAX_ACCOUNTS, usernameProblem } from '../rules.ts'
import { PATH_PATTERN, type Reading, readPath } from '../values.ts'
import { readWebhook } from '../webhook.ts'
import { ownerOf } from './owner.ts'
import type { SourceKind } from './source.ts'

/**
 * `{kind: Webhook, webhook: {clientConfig, timeoutSeconds, values: [users]}}`: a server lists the accounts.
 * It receives only the values at the given paths. Any error fails the whole source with `webhook_failed`,
 * because a partial list would look like removed accounts.
 */
export const webhookSource: SourceKind = {
  kind: 'Webhook',
  fields: ['webhook'],
  parse(entry, at, { definition, webhooks }) {
    const field = `${at}.webhook`
    const read = readWebhook(own(entry, 'webhook'), field, webhooks, ['values'])
    if (!read.ok) return read
    const paths: unknown = own(read.block, 'values') ?? []
    if (!isPaths(paths)) {
      return { ok: false, field: `${field}.values`, problem: 'must be a list of dotted paths, such as users' }
    }
    const failed = (why: string) => {
      const failure = { reason: 'webhook_failed', definition, field, why } as const
      const message = `ApplicationDefinition ${JSON.stringify(definition)}: failed calling webhook ${JSON.stringify(field)}: ${why}`
      return { ok: false, cause: { reason: 'InternalError', message }, failure } as const
    }
    return {
      ok: true,
      source: {
        kind: 'Webhook',
        async resolve({ values }) {
          const listed = valuesAt(values, paths)
          if (!listed.ok) return listed
          const review = { kind: 'AccountReview', request: { values: listed.value } } as const
          const asked = await webhooks.ask(read.webhook, review)
          if (!asked.ok) return failed(asked.why)
          const accounts = accountsIn(own(asked.response, 'accounts'))
          return typeof accounts === 'string'
            ? failed(accounts)
            : { ok: true, value: { accounts, malformed: [] } }
        },
      },
    }
  },
}

const isPaths = (value: unknown): value is readonly string[] =>
  Array.isArray(value) && value.every((path) => typeof path === 'string' && PATH_PATTERN.test(path))

/** Keyed by path. Missing values are omitted. */
function valuesAt(values: Json, paths: readonly string[]): Reading {
  const found: [string, unknown][] = []
  for (const path of paths) {
    const read = readPath(values, path)
    if (!read.ok) return read
    if (read.value !== undefined) found.push([path, read.value])
  }
  return { ok: true, value: Object.fromEntries(found) }
}

/** Returns the accounts, or a problem that does not quote the response. */
function accountsIn(answered: unknown): readonly Declared[] | string {
  if (!Array.isArray(answered)) return 'did not return a list of accounts'
  const accounts: Declared[] = []
  for (const entry of answered) {
    const account = accountIn(entry)
    if (typeof account === 'string') return account
    accounts.push(account)
  }
  return countTenants(accounts) > MAX_ACCOUNTS ? `answered more than ${MAX_ACCOUNTS} accounts` : accounts
}

/** Reads `{name, username?, owner?}`. */
function accountIn(entry: unknown): Declared | string {
  if (!isObject(entry)) return 'returned an account that is not an object'
  if (typeof own(entry, 'name') !== 'string') return 'returned an account without a name'
  const username = own(entry, 'username') ?? own(entry, 'name')
  if (typeof username !== 'string') return 'returned an account whose username is not a string'
  const problem = usernameProblem(username)
  if (problem !== undefined) return `returned an account whose username ${problem}`
  const owner = ownerOf(entry)
  return owner === undefined
    ? 'returned an account whose owner is neither tenant nor platform'
    : { username, owner }
}
