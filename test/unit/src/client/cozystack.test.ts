/** The clients against Cozystack's own API. test/control-plane/kubectl-cozystack.test.ts has the plugins' transports. */
import { expect, test } from 'vitest'
import { createRelay } from '../../../../cli/local-server/relay.ts'
import { createClient, type IssueOptions } from '../../../../src/client/client.ts'
import { createApi } from '../../../../src/ui/api.ts'
import {
  COZYSTACK_ACCOUNT,
  COZYSTACK_GROUP,
  COZYSTACK_PASSWORD,
  cozystackCredentials,
} from '../../../support/in-memory/cozystack-credentials.ts'

const baseUrl = 'https://cozystack.invalid'
const MINTED = { ok: true, value: { status: { password: COZYSTACK_PASSWORD } }, warnings: [] }
const REJECTED = { ok: false, failure: { kind: 'status', code: 400 } }

function start() {
  const server = cozystackCredentials()
  return { server, client: createClient({ baseUrl, fetch: server.fetch }) }
}

test.each<IssueOptions>([
  {},
  { preconditions: {}, force: false, parallel: false, deliverTo: '', reason: '' },
  { preconditions: { resourceVersion: '1' } },
])('mints with %j', async (options) => {
  expect(await start().client.mint(COZYSTACK_ACCOUNT, options)).toMatchObject(MINTED)
})

test.each<IssueOptions>([
  { expirationSeconds: 60 },
  { parallel: true },
  { reason: 'Quarterly report' },
  { preconditions: { id: '0123456789abcdef' } },
  // The Login controller sends these.
  { preconditions: { resourceVersion: '1', uid: 'uid-of-the-template' }, deliverTo: '' },
])('changes nothing with %j, which that API would ignore', async (options) => {
  const { server, client } = start()
  for (const call of [client.mint, client.revoke])
    expect(await call(COZYSTACK_ACCOUNT, options)).toMatchObject(REJECTED)
  expect(server.writes()).toEqual([])
})

test('the web UI mints and revokes through mintonce ui, but not with a TTL', async () => {
  const { server } = start()
  const relay = createRelay({ mintService: server.fetch, cluster: undefined }, COZYSTACK_GROUP)
  const fetch = async (request: Request) =>
    relay.fetch(request, { readBody: async () => new Uint8Array(await request.arrayBuffer()) })
  const api = createApi({ baseUrl, group: COZYSTACK_GROUP, token: undefined, fetch, now: Date.now })
  async function read() {
    const answer = await createClient({ baseUrl, fetch }).get(COZYSTACK_ACCOUNT)
    return answer.ok ? answer.value : expect.unreachable(answer.failure.message)
  }

  const shown = await read()
  expect(await api.mint(shown, 60)).toMatchObject(REJECTED)
  expect(await api.mint(shown, undefined)).toMatchObject(MINTED)
  expect(await api.revoke(shown)).toMatchObject({ failure: { code: 409 } })
  expect(await api.revoke(await read())).toMatchObject({ ok: true })
  expect(server.writes()).toEqual(['Mint', 'Revoke'])
})
