import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { ADMIN_TOKEN, EXAMPLE_MINT, startExampleApiServer } from '../support/network/example-api-server.ts'

const ENTRY = join(import.meta.dirname, '../../src/node.ts')

async function start(flags: readonly string[] = []) {
  const api = await startExampleApiServer()
  onTestFinished(api.stop)
  const child = spawn(process.execPath, [...flags, ENTRY], {
    env: {
      PORT: '0',
      MINTONCE_LISTEN_ADDRESS: '127.0.0.1',
      MINTONCE_DRAIN_SECONDS: '3',
      MINTONCE_KUBE_URL: api.url,
      MINTONCE_KUBE_TOKEN_FILE: api.tokenFile,
    },
  })
  onTestFinished(() => void child.kill('SIGKILL'))
  const { port } = JSON.parse(String(await once(child.stdout, 'data')))
  const mint = async (path = EXAMPLE_MINT) => {
    const headers = { Authorization: `Bearer ${ADMIN_TOKEN}` }
    const answer = await fetch(`http://127.0.0.1:${port}${path}`, { method: 'POST', headers })
    return { status: answer.status, body: await answer.text() }
  }
  return { api, child, mint }
}

test.each([
  ['blocking', []],
  ['non-blocking', ['--import=data:text/javascript,process.stdout']],
])('responses wait while nobody reads the log (%s pipe)', async (_, flags) => {
  const { child, mint } = await start(flags)
  child.stdout.pause()
  // A long invalid name fills the pipe quickly.
  const invalid = EXAMPLE_MINT.replace('.web', 'X'.repeat(3000))
  const most = 2000
  let sent = 1
  while (sent < most && (await Promise.race([mint(invalid), sleep(1000)]))) sent += 1
  expect(sent).toBeLessThan(most)

  const minted = mint()
  let log = ''
  child.stdout
    .on('data', (chunk) => {
      log += chunk
    })
    .resume()
  expect((await minted).status).toBe(201)
  await expect.poll(() => log.match(/^\{.*"event":"credential".*\}$/gm)?.length).toBe(sent + 1)
})

test('when the log reader exits, no password is returned and the server shuts down gracefully', async () => {
  const { api, child, mint } = await start()
  const [exited, complaint] = [once(child, 'exit'), text(child.stderr)]
  await once(child.stdout.destroy(), 'close')
  expect(await mint()).toEqual({ status: 500, body: expect.stringContaining('may have taken effect') })
  // On a slow machine the port may already be closed.
  expect([503, 'closed']).toContain(
    await mint().then(
      ({ status }) => status,
      () => 'closed',
    ),
  )
  expect(await exited).toEqual([1, null])
  expect(await complaint).toBe('mintonce: stopping: the log cannot be written (EPIPE)\n')
  expect(api.answered().filter((call) => call.endsWith('/events'))).toHaveLength(1)
})
