import { type Answer, createClient, type FailureCode, type IssueOptions } from 'mintonce/client'

declare const process: { env: { HTTP: string } }

function unwrap<T>(answer: Answer<T>): T {
  if (!answer.ok) throw new Error(answer.failure.message)
  return answer.value
}

function describe(answer: Answer<unknown>): string {
  if (answer.ok || answer.failure.kind !== 'status') return 'not refused'
  const code: FailureCode | undefined = answer.failure.failureCode
  return `${code} ${answer.failure.outcome} ${answer.failure.retry.advice}`
}

const client = createClient({ baseUrl: process.env.HTTP, token: 'tenant-admin' })
const [web, delivered] = ['orders.web', 'delivered'].map((name) => ({ namespace: 'tenant-acme', name }))

const minted = unwrap(await client.mint(web, { expirationSeconds: 3600 })).status
const { password } = unwrap(await client.get(web)).status
const id: string | undefined = password.id
const expiresAt: string | undefined = password.expiresAt
const overdue: true | undefined = password.overdue
const message: string | undefined = password.message
const deliverTo: string | undefined = unwrap(await client.get(delivered)).spec.deliverTo

const mint = async (options: IssueOptions) => describe(await client.mint(delivered, options))
console.log(
  JSON.stringify({
    hasSameId: id !== undefined && id === minted.id,
    lifetimes: [minted.expiresAt, expiresAt].map(
      (at = '') => (Date.parse(at) - Date.parse(minted.issuedAt)) / 1000,
    ),
    overdue,
    message,
    deliverTo,
    mints: [
      await mint({}),
      await mint({ deliverTo: 'a/b' }),
      await mint({ deliverTo }),
      await mint({ force: true }),
    ],
    missing: describe(await client.get({ ...web, name: 'missing' })),
  }),
)
