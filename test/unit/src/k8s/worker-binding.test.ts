import { expect, test } from 'vitest'
import type { Fetch } from '../../../../src/core/deps.ts'
import { wasNeverSent } from '../../../../src/core/error-code.ts'
import { KUBE_ORIGIN } from '../../../../src/k8s/send.ts'
import { fetchThroughBindings, type KubeBindings } from '../../../../src/k8s/worker-binding.ts'

const TOKEN = 'a-secret-token'

function start(token: KubeBindings['KUBE_TOKEN'], answer: Fetch = async () => Response.json({})) {
  const sent: (string | null)[] = []
  const logged: string[] = []
  const fetch: Fetch = (request) => {
    sent.push(request.headers.get('Authorization'))
    return answer(request)
  }
  const kube = fetchThroughBindings({ KUBE: { fetch }, KUBE_TOKEN: token ?? null }, (line) =>
    logged.push(line),
  )
  return { sent, logged, call: () => kube(new Request(`${KUBE_ORIGIN}/version`)) }
}

test.each([
  [`${TOKEN}\n`, `Bearer ${TOKEN}`],
  ['', null],
  [null, null],
])('KUBE_TOKEN %j is sent as %j', async (token, header) => {
  const { call, sent, logged } = start(token)
  await call()
  expect({ sent, logged }).toEqual({ sent: [header], logged: [] })
})

test('a token binding is asked for each call', async () => {
  let issued = 0
  const { call, sent } = start({ getToken: async () => `token-${++issued}` })
  await call()
  await call()
  expect(sent).toEqual(['Bearer token-1', 'Bearer token-2'])
})

test('if the binding issues no token, the call is known not to have been sent', async () => {
  const { call, sent, logged } = start({ getToken: () => Promise.reject(new Error(TOKEN)) })
  expect(wasNeverSent(await call().catch((error) => error))).toBe(true)
  expect({ sent, logged }).toEqual({ sent: [], logged: [expect.stringContaining('did not issue a token')] })
  expect(logged.join()).not.toContain(TOKEN)
})

test.each([
  ['a secret', TOKEN, 'rejected KUBE_TOKEN, which has expired'],
  ['a binding', { getToken: async () => TOKEN }, 'the issuer, the audience and the subject'],
  ['no token', null, 'renew the client certificate'],
])('a 401 with %s is explained once', async (_, token, cause) => {
  const { call, logged } = start(token, async () => Response.json({}, { status: 401 }))
  expect([(await call()).status, (await call()).status]).toEqual([401, 401])
  expect(logged).toEqual([expect.stringContaining(cause)])
  expect(logged.join()).not.toContain(TOKEN)
})

test.each([
  ['ProxyError: dns_error', 'failed with dns_error'],
  ['Too many subrequests.', 'allows no more calls'],
  ['invalid peer certificate', 'not trusted'],
])('the error "%s" is explained without its text', async (message, cause) => {
  const { call, logged } = start(TOKEN, () => Promise.reject(new Error(`${message} ${TOKEN}`)))
  await expect(call()).rejects.toThrow(message)
  expect(logged).toEqual([expect.stringContaining(cause)])
  expect(logged.join()).not.toContain(TOKEN)
})
