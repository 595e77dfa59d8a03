/** The requests that `kubectl revoke --everyone` sends: how many, in which order, and how many at a time. */
import { expect, test } from 'vitest'
import { nextTurn } from '../../../../src/core/time-limit.ts'
import { member, runAgainst, serve, TEAM, team } from './fake-credentials.ts'
import { statusOf } from './fake-kubectl.ts'

const EVERYONE = ['--everyone', TEAM]

const members = (count: number) => Array.from({ length: count }, (_, at) => member(`p${at}`, `m${at}`))

/** Revokes a team on a server that responds with 429 while more than `capacity` revocations are in progress. */
async function revokeTeam(size: number, capacity = Number.POSITIVE_INFINITY) {
  const respond = serve([team(), ...members(size)])
  let [open, mostOpen] = [0, 0]
  async function limited(request: Request): Promise<Response> {
    if (request.method === 'GET') return respond(request)
    if (open >= capacity) return statusOf(429, 'TooManyRequests', 'later')
    open += 1
    mostOpen = Math.max(mostOpen, open)
    await nextTurn()
    open -= 1
    return respond(request)
  }
  return { ...(await runAgainst(limited, 'revoke', EVERYONE)), mostOpen }
}

test('stores all revocations, 16 at a time, and then confirms them with two lists', async () => {
  const { code, requests, mostOpen } = await revokeTeam(100)
  expect({ code, mostOpen }).toEqual({ code: 0, mostOpen: 16 })
  expect(requests.map(({ method }) => method)).toEqual(['GET', ...Array(100).fill('POST'), 'GET', 'GET'])
})

test('lists only the teams of that name, and everything only to suggest another name', async () => {
  async function listSelectors(name: string) {
    const { requests } = await runAgainst(serve([team(), ...members(2)]), 'revoke', ['--everyone', name])
    const lists = requests.filter(({ method }) => method === 'GET')
    return [...new Set(lists.map(({ url }) => new URL(url).searchParams.get('labelSelector')))]
  }
  expect(await listSelectors(TEAM)).toEqual(['credentials.cozystack.io/team=analysts'])
  expect(await listSelectors('orders.analyst')).toEqual(['credentials.cozystack.io/team=analyst', null])
})

test('slows down for a server that accepts only four revocations at a time', async () => {
  const { code, stderr } = await revokeTeam(100, 4)
  expect(code, stderr).toBe(0)
  expect(stderr).toContain('Revoked 100 passwords')
})

test('a revocation that hangs does not delay the others', async () => {
  const others = Promise.withResolvers<void>()
  const revoked: string[] = []
  const respond = serve([team(), ...members(40)], {
    onRevoke: ({ metadata }) => void (revoked.push(metadata.name) === 39 && others.resolve()),
  })
  const hanging = async (request: Request) => {
    if (request.url.endsWith('/m0/revoke?fieldValidation=Strict')) await others.promise
    return respond(request)
  }
  expect(await runAgainst(hanging, 'revoke', EVERYONE)).toMatchObject({ code: 0 })
  expect(revoked.indexOf('m0')).toBe(39)
})
