/** A driver can throw outside of any promise, which would crash the operator. Vitest fails on such an exception. */
import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { expect, onTestFinished, test, vi } from 'vitest'
import { logIn } from '../../../../cli/import/postgresql/connection.ts'
import { CONNECT_MS } from '../../../../controllers/databases/driver.ts'
import type { Endpoint } from '../../../../controllers/databases/endpoint.ts'
import * as mysql from '../../../../controllers/databases/mysql/client.ts'
import * as postgresql from '../../../../controllers/databases/postgresql/client.ts'

const CREDENTIALS = { username: 'mintonce', password: 'q7Zp2Lw9Xk4Vb8Nm' }

/** Protocol::HandshakeV10, with the capabilities PROTOCOL_41, SSL, SECURE_CONNECTION and PLUGIN_AUTH. */
const MYSQL_GREETING = Buffer.from(
  `\x49\0\0\0\x0a9.6.0\0\x01\0\0\0saltsalt\0\x01\x8a\x21\x02\0\x08\0\x15${'\0'.repeat(10)}saltsaltsalt\0mysql_native_password\0`,
  'latin1',
)
const TLS_HANDSHAKE_RECORD = '\x16\x03'
const AUTHENTICATION_GSS = 'R\0\0\0\x08\0\0\0\x07'

/** The test plays the server on the socket that `accepting` resolves to. */
async function listen(engine: Endpoint['engine'], mode: Endpoint['tls']['mode']) {
  const server = createServer()
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  const { port } = server.address() as AddressInfo
  const endpoint: Endpoint = { engine, host: '127.0.0.1', port, ...CREDENTIALS, replicas: [], tls: { mode } }
  return { endpoint, accepting: new Promise<Socket>((resolve) => server.once('connection', resolve)) }
}

test('times out and closes the socket when MySQL stalls during the TLS handshake', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  const { endpoint, accepting } = await listen('mysql', 'require')
  const opening = mysql.openClient(endpoint, endpoint)
  const socket = await accepting
  socket.write(MYSQL_GREETING)
  await new Promise((resolve) =>
    socket.on('data', (data) => data.includes(TLS_HANDSHAKE_RECORD) && resolve(data)),
  )

  vi.advanceTimersByTime(CONNECT_MS)
  await expect(opening).rejects.toMatchObject({ reason: 'TimedOut' })
  await once(socket, 'close')
})

test('fails and closes the socket when PostgreSQL asks for an unsupported authentication method', async () => {
  const { endpoint, accepting } = await listen('postgresql', 'disable')
  const opening = postgresql.openClient(endpoint, endpoint)
  const socket = await accepting
  socket.once('data', () => socket.write(AUTHENTICATION_GSS))

  await expect(opening).rejects.toThrow('Unknown authentication')
  await once(socket, 'close')
})

test('import does not mistake a lost connection for a rejected test login', async () => {
  const { endpoint, accepting } = await listen('postgresql', 'disable')
  const attempt = logIn({ endpoint, host: endpoint }, CREDENTIALS, { database: 'my_app' })
  const socket = await accepting
  socket.once('data', () => socket.end())

  await expect(attempt).rejects.toMatchObject({ reason: 'Unreachable' })
})
