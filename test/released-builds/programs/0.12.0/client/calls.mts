import type * as api from 'mintonce/client'
import { createClient } from 'mintonce/client'

declare const process: { env: { HTTP: string } }

function must<T>(answer: api.Answer<T>): T {
  if (!answer.ok) throw new Error([answer.failure.message, ...answer.warnings].join('; '))
  return answer.value
}

// A further kind, outcome or advice would stop these from compiling.
function describe(failure: api.ClientFailure): string {
  switch (failure.kind) {
    case 'status':
      return `${(failure satisfies api.Refusal).code.toFixed()} ${failure.reason}`
    case 'foreign':
      return (failure satisfies api.ForeignAnswer).reason satisfies 'NotReached' | 'NotUnderstood'
    case 'silence':
      return (failure satisfies api.Silence).code ?? failure.reason
  }
}
const NEXT = { never: 'stop', 'read-again': 'read', 'mint-again': 'repeat', 'revoke-again': 'repeat' }
const next = (retry: api.Retry) => (retry.advice === 'after' ? retry.seconds : NEXT[retry.advice])
const outcome = (failure: api.Outcome): 'unchanged' | 'unknown' => failure.outcome
const report = (failure: api.Failure) => `${outcome(failure)}: ${describe(failure)}, ${next(failure.retry)}`

// So would a further required field, in the test doubles of a caller.
export const doubles: [api.Refusal, api.Minted, api.Credential['status']] = [
  { kind: 'status', code: 403, reason: 'Forbidden', message: '' },
  { metadata: { name: '', namespace: '' }, status: { username: '', password: '', issuedAt: '' } },
  { password: { origin: 'Minted' }, history: [{ operation: 'Mint', at: '', by: '' }] },
]

const options: api.ClientOptions = { baseUrl: process.env.HTTP, token: async () => 'tenant-admin' }
const client: api.Client = createClient(options)
const web: api.Address = { namespace: 'tenant-acme', name: 'postgres-orders.web' }
const orders: api.ReleaseAddress = { namespace: 'tenant-acme', release: 'postgres-orders' }
const call: api.CallOptions = { signal: new AbortController().signal }
const page: api.ListOptions = {
  labelSelector: 'apps.cozystack.io/application.name=orders',
  limit: 5,
  continue: undefined,
}

const minted: api.Minted = must(await client.mint(web, call))
const { metadata, spec, status }: api.Credential = must(await client.get(web))
const listed: api.CredentialList = must(await client.list('tenant-acme', page))
const preconditions: api.Preconditions = { uid: metadata.uid, resourceVersion: metadata.resourceVersion }
must(await client.mint(web, { preconditions, dryRun: true } satisfies api.IssueOptions))
const revoked: api.Issued = must(await client.revoke(web, { preconditions }))
const synced: api.Synced = must(await client.sync(orders))
const failed = [
  await client.mint(web, { preconditions }),
  await createClient({ ...options, token: 'stranger', group: 'core.cozystack.io' }).mint(web),
  await createClient({ ...options, fetch: async () => new Response('', { status: 502 }) }).mint(web),
  await createClient({ ...options, token: () => Promise.reject(new Error('logged out')) }).mint(web),
]

console.log(
  JSON.stringify({
    minted: [minted.metadata.name, minted.status.username, minted.status.password.length],
    shown: [spec.user, spec.application?.kind, status.password.origin, status.history[0].operation],
    listed: listed.items.map((each) => each.metadata.name),
    revoked: revoked.status.username,
    synced: synced.details.causes.map(({ reason }) => reason),
    failures: failed.map((answer) => answer.ok || report(answer.failure)),
  }),
)
