import { isObject, own } from '../../core/json.ts'
import { ok } from '../../core/result.ts'
import { FieldError } from '../fields.ts'
import { countTenants, type Declared, MAX_ACCOUNTS, usernameProblem } from '../rules.ts'
import { isPath, readPath } from '../values.ts'
import { readWebhook } from '../webhook.ts'
import { ownerOf, type SourceKind } from './source.ts'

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
    const webhook = readWebhook(entry.webhook, field, webhooks, ['values'])
    const paths = own(entry.webhook, 'values') ?? []
    if (!Array.isArray(paths) || !paths.every(isPath)) {
      throw new FieldError(`${field}.values`, 'must be a list of dotted paths, such as users')
    }
    const failed = (why: string) => {
      const failure = { reason: 'webhook_failed', definition, field, why } as const
      const message = `ApplicationDefinition ${JSON.stringify(definition)}: failed calling webhook ${JSON.stringify(field)}: ${why}`
      return { ok: false, cause: { reason: 'InternalError', message }, failure } as const
    }
    return {
      async resolve({ values }) {
        const listed = new Map<string, unknown>()
        for (const path of paths) {
          const found = readPath(values, path)
          if (!found.ok) return found
          if (found.value !== undefined) listed.set(path, found.value)
        }
        const request = { values: Object.fromEntries(listed) }
        const reply = await webhooks.ask(webhook, { kind: 'AccountReview', request })
        const accounts = reply.ok ? accountsIn(reply.response.accounts) : reply.why
        return typeof accounts === 'string' ? failed(accounts) : ok({ accounts, malformed: [] })
      },
    }
  },
}

/** Returns the accounts, or a problem that does not quote the response. */
function accountsIn(list: unknown): readonly Declared[] | string {
  if (!Array.isArray(list)) return 'did not return a list of accounts'
  const accounts: Declared[] = []
  for (const entry of list) {
    const account = accountIn(entry)
    if (typeof account === 'string') return account
    accounts.push(account)
  }
  return countTenants(accounts) > MAX_ACCOUNTS ? `answered more than ${MAX_ACCOUNTS} accounts` : accounts
}

/** Reads an account from `{name, username?, owner?}`, or returns the problem. */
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
