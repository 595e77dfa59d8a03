import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'
import { account } from '../../support/in-memory/one-account.ts'
import type { Anything } from '../../support/kube.ts'
import { kubeconfig } from '../../support/network/kubeconfig-file.ts'
import { socketFolder } from '../../support/network/socket-folder.ts'
import { ended } from '../../support/processes/cli.ts'
import { bareEnv } from '../../support/processes/program.ts'
import { builtFile } from '../../support/tools/own-build.ts'

// Real plugins that share a TMPDIR. test/unit/cli/kubectl/terminals.test.ts has the races.

const NOTICE = { reason: 'OwnPasswordOnly', message: 'only your own password was revoked' }

async function machine(refuse?: Parameters<typeof account>[0]) {
  const api = Object.assign(account(refuse), { accountSet: 'orders' })
  const server = createServer(async (request, response) => {
    const [code, body] = api.respond(request.url ?? '', JSON.parse((await text(request)) || '{}').spec)
    if (!request.url?.endsWith('/revoke?fieldValidation=Strict') || code >= 400)
      return response.writeHead(code).end(JSON.stringify(body))
    const { status, ...rest } = body as Anything
    const warned = { ...rest, status: { ...status, notices: [NOTICE] } }
    return response.writeHead(code, { Warning: `299 - "${NOTICE.message}"` }).end(JSON.stringify(warned))
  }).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const folder = await socketFolder()
  const cluster = { server: `http://127.0.0.1:${(server.address() as AddressInfo).port}` }
  const KUBECONFIG = await kubeconfig(join(folder, 'config'), { cluster, user: { token: 't' } })

  /** Resolves when the command runs. */
  async function start(...flags: readonly string[]) {
    const command = ['--', '/bin/sh', '-c', 'echo running; read line']
    const plugin = [await builtFile('kubectl-mint.js'), 'web', ...flags, ...command]
    const env = bareEnv({ PATH: folder, KUBECONFIG, HOME: folder, TMPDIR: folder })
    const child = spawn(process.execPath, plugin, { env })
    onTestFinished(() => {
      child.stdin.destroy()
      child.kill('SIGKILL')
    })
    const result = ended(child)
    await Promise.race([once(child.stdout, 'readable'), result])
    const end = () => {
      child.stdin.end('\n')
      return result
    }
    return { child, end }
  }
  return { api, start }
}

test('only the last command revokes, also the password of one that was killed', async () => {
  const { api, start } = await machine()
  const [first, second, killed] = [await start('--ttl=1h'), await start(), await start()]
  killed.child.kill('SIGKILL')
  await once(killed.child, 'exit')

  expect(await second.end()).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('Another command still uses web.'),
  })
  expect(api.writes).toEqual(['mint', 'mint', 'mint'])
  // The warning about --everyone is for a revoke by hand.
  expect(await first.end()).toMatchObject({
    code: 0,
    stderr: 'The password expires at later, or when the command exits.\n',
  })
  expect(api.writes).toEqual(['mint', 'mint', 'mint', 'revoke'])
})

test('a password without an expiry time is revoked immediately', async () => {
  const { api, start } = await machine((_, spec) => (spec?.expirationSeconds > 3600 ? 422 : undefined))
  await start('--ttl=1h')
  await (await start()).end()
  expect(api.writes).toEqual(['mint', 'mint', 'revoke'])
})
