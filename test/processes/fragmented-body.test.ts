/** The limit on the chunks of a request body. Node merges chunks that arrive together, so each waits for the one before it. */
import { once } from 'node:events'
import { createServer, type IncomingMessage } from 'node:http'
import { type AddressInfo, connect } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { MAX_BODY_BYTES } from '../../src/handlers/body.ts'
import { receiveBody } from '../../src/node/body.ts'

async function receiveByteByByte(bytes: number) {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const client = connect({ host: '127.0.0.1', port: (server.address() as AddressInfo).port, noDelay: true })
  onTestFinished(() => {
    client.destroy()
    server.close().closeAllConnections()
  })
  client.write('POST / HTTP/1.1\r\nHost: mintonce.test\r\nTransfer-Encoding: chunked\r\n\r\n')
  const [incoming] = (await once(server, 'request')) as [IncomingMessage]
  const body = receiveBody(incoming, () => true)
  for (let sent = 0; sent < bytes; sent++) {
    client.write('1\r\n \r\n')
    await once(incoming, 'data')
  }
  client.write('0\r\n\r\n')
  return body.read(MAX_BODY_BYTES, new AbortController().signal)
}

test('a body may have 4,096 chunks, and one more for every 64 bytes', async () => {
  expect(await receiveByteByByte(4161)).toHaveLength(4161)
  await expect(receiveByteByByte(4162)).rejects.toThrow('the body has too many chunks')
})
