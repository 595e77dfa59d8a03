/** Sends one pod of the function bodies in one-byte chunks, large reviews and a crowd of calls, all at once. Prints the status codes of each. */
import { connect } from 'node:tls'

const [host = '', credentials] = process.argv.slice(2)

async function send(port: number, connections: number, request: string): Promise<Record<string, number>> {
  const bytes = Buffer.from(request)
  const codes: Record<string, number> = {}
  const one = (done: (value: unknown) => void) => {
    const socket = connect({ host, port, rejectUnauthorized: false })
    socket
      .setTimeout(60_000, () => socket.destroy())
      .on('error', done)
      .on('close', done)
    socket.once('data', (data) => {
      const [, code = ''] = String(data).split(' ')
      codes[code] = (codes[code] ?? 0) + 1
      socket.destroy()
    })
    socket.write(bytes)
  }
  await Promise.all(Array.from({ length: connections }, () => new Promise(one)))
  return codes
}

const head = (path: string) => `POST ${path} HTTP/1.1\r\nHost: mintonce\r\nAuthorization: Bearer refused\r\n`
const chunks = `${head(`${credentials}/postgres-orders.web/mint`)}Transfer-Encoding: chunked\r\n\r\n${'1\r\n \r\n'.repeat(65_000)}0\r\n\r\n`
// The last byte never comes, so that all of them are under way at once.
const review = `${head('/admission/validate')}Content-Length: 8280001\r\n\r\n${' '.repeat(8_280_000)}`
const call = `${head(`${credentials}/postgres-orders.web/mint`)}Content-Length: 60000\r\n\r\n${' '.repeat(60_000)}`
const all = [send(8443, 100, chunks), send(9443, 40, review), send(8443, 1000, call)]
console.log(JSON.stringify(await Promise.all(all)))
