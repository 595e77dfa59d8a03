import {
  type Answer,
  createClient,
  type FailureCode,
  type GetOptions,
  type IssueOptions,
  type Preconditions,
} from 'mintonce/client'

declare const process: { env: { HTTP: string } }

const client = createClient({ baseUrl: process.env.HTTP, token: 'tenant-admin' })
const team = { namespace: 'tenant-acme', name: 'store.support' }

function unwrap<T>(answer: Answer<T>): T {
  if (!answer.ok) throw new Error(answer.failure.message)
  return answer.value
}

const parallel: IssueOptions = { parallel: true }
const minted = unwrap(await client.mint(team, parallel)).status
const id = minted.id ?? ''
const byId: GetOptions = { id }
const slots: (number | undefined)[] = [minted.slot, unwrap(await client.get(team, byId)).spec.slot]
const warnings: readonly string[] | undefined = unwrap(await client.revoke(team)).status.warnings

const preconditions: Preconditions = { id }
unwrap(await client.revoke(team, { preconditions }))
const again = await client.revoke(team, { preconditions })
if (again.ok || again.failure.kind !== 'status') throw new Error('the second revocation was not rejected')
const { failureCode, outcome, retry } = again.failure

export const newCodes: FailureCode[] = ['NoFreeSlot', 'PasswordReplaced']
console.log(JSON.stringify({ slots, warnings, failure: [failureCode, outcome, retry.advice] }))
