import { type Answer, type ClientTls, createClient, type IssueOptions } from 'mintonce/client'

declare const process: { env: { HTTP: string } }

function unwrap<T>(answer: Answer<T>): T {
  if (!answer.ok) throw new Error(answer.failure.message)
  return answer.value
}

const client = createClient({ baseUrl: process.env.HTTP, token: 'tenant-admin' })
const analysts = { namespace: 'tenant-acme', name: 'shop.analysts' }
const why: IssueOptions = { reason: 'INC-2041' }

const refused = await client.mint(analysts, { reason: undefined })
const minted = unwrap(await client.mint(analysts, why)).status
unwrap(await client.revoke(analysts, { reason: 'done' }))
const { spec, status } = unwrap(await client.get(analysts))

const team: string | undefined = spec.team
const people: (string | undefined)[] = [spec.person, minted.person]
const requireReason: true | undefined = spec.requireReason
const tls: (ClientTls | undefined)[] = [spec.tls, minted.tls]
const modes: (string | undefined)[] = tls.map((each) => each?.mode)
const ca: string | undefined = minted.tls?.ca
const reasons: (string | undefined)[] = status.history.map((entry) => entry.reason)
const keepsSessions: true | undefined = status.keepsSessions

console.log(
  JSON.stringify({
    team,
    people,
    requireReason,
    modes,
    hasCa: ca?.startsWith('-----BEGIN CERTIFICATE-----'),
    reasons,
    keepsSessions,
    withoutReason: refused.ok ? 'minted' : refused.failure.outcome,
  }),
)
