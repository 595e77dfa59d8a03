import { expect, test } from 'vitest'
import { createGate } from '../../../../cli/local-server/gate.ts'

function openGate() {
  const passed: string[] = []
  const gate = createGate({
    fetch({ method, url }) {
      passed.push(`${method} ${url}`)
      return new Response('passed')
    },
  })
  const call = async (path: string, host = '127.0.0.1:4000', method = 'GET') =>
    gate.fetch(new Request(`http://127.0.0.1:4000${path}`, { method, headers: { Host: host } }), {})
  const [, secret = ''] = gate.uiPath.split('/')
  return { ...gate, secret, call, passed }
}

test('forwards a request after removing the secret', async () => {
  const { call, uiPath, secret, passed } = openGate()
  await call(`${uiPath}?namespace=db`)
  await call(`/${secret}/apis/mint`, 'localhost:9000', 'POST')
  expect(passed).toEqual([
    'GET http://127.0.0.1:4000/ui/?namespace=db',
    'POST http://127.0.0.1:4000/apis/mint',
  ])
})

test('rejects a request whose first path segment is not the secret, without revealing the secret', async () => {
  const { call, secret, passed } = openGate()
  expect(secret).toMatch(/^[\w-]{32}$/)
  const wrong = ['/', '//ui/', '/ui/', `/ui/${secret}/`, `/${secret.slice(0, -1)}/ui/`, `/${secret}x/ui/`]
  for (const path of [...wrong, `/${secret}/../ui/`, openGate().uiPath]) {
    const response = await call(path)
    expect([response.status, response.headers.get('Location')], path).toEqual([403, null])
    expect(await response.text()).not.toContain(secret)
  }
  expect(passed).toEqual([])
})

test.each([
  '',
  'example.org',
  'localhost.example.org',
  '127.0.0.1.example.org:4000',
  'my.localhost',
  '127a0a0a1',
])('the Host %j is rejected even with the secret, and does not use up the ticket', async (host) => {
  const { call, uiPath, ticketPath, passed } = openGate()
  expect((await call(uiPath, host)).status).toBe(403)
  expect((await call(ticketPath, host)).status).toBe(403)
  expect(passed).toEqual([])
  expect((await call(ticketPath)).status).toBe(302)
})

test('the ticket opens the web UI only once, even for concurrent requests', async () => {
  const { call, uiPath, ticketPath, secret, passed } = openGate()
  expect(ticketPath).not.toContain(secret)
  const responses = await Promise.all([call(ticketPath), call(ticketPath)])
  expect(responses.flatMap(({ headers }) => headers.get('Location') ?? [])).toEqual([uiPath])
  expect((await call(`${ticketPath}/ui/`)).status).toBe(403)
  expect(passed).toEqual([])
})
