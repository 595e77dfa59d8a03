/**
 * The least that `kubectl mint NAME -- psql` can do: `kubectl bare CREDENTIAL_PATH POD_PATH PSQL…`. It starts one
 * `kubectl proxy`, and then mints and connects to the pod at once. It checks nothing.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { json } from 'node:stream/consumers'

const [credential = '', pod = '', psql = '', ...args] = process.argv.slice(2)
const socketPath = `${process.env.TMPDIR}/bare-${process.pid}`
const proxy = spawn('kubectl', ['proxy', `--unix-socket=${socketPath}`])
process.once('exit', () => proxy.kill())
// These load while kubectl starts.
const [{ request }, { connectOverWebSocket }] = await Promise.all([
  import('node:http'),
  import('../cli/kubectl/tunnel/websocket.ts'),
  once(proxy.stdout, 'data'),
])

async function issue(verb: 'mint' | 'revoke') {
  const headers = { 'content-type': 'application/json' }
  const sent = request({ socketPath, method: 'POST', path: `${credential}/${verb}`, headers })
  const [response] = await once(sent.end('{"spec":{"waitSeconds":30}}'), 'response')
  return ((await json(response)) as { status: { username: string; password: string } }).status
}

const [{ username, password }, database] = await Promise.all([
  issue('mint'),
  connectOverWebSocket(socketPath, `${pod}/portforward?ports=5432`, new AbortController().signal),
])
const tunnel = createServer({ noDelay: true }, (client) => {
  client.on('error', () => undefined).pipe(database)
  database.pipe(client)
})
await once(tunnel.listen(0, '127.0.0.1'), 'listening')
const { port } = tunnel.address() as AddressInfo
const login = { PGUSER: username, PGPASSWORD: password, PGHOST: '127.0.0.1', PGPORT: `${port}` }
const [code] = await once(spawn(psql, args, { env: { ...process.env, ...login }, stdio: 'inherit' }), 'exit')
await issue('revoke')
process.exit(code)
