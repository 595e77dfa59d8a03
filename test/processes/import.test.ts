/** The built `mintonce import` loads each driver, and opens its tunnel. No database answers at the other end. */
import { once } from 'node:events'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import type { AddressInfo } from 'node:net'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { serve } from '@hono/node-server'
import { expect, onTestFinished, test } from 'vitest'
import { databaseService, fetchOver, secret } from '../support/in-memory/import-world.ts'
import { kubeconfig } from '../support/network/kubeconfig-file.ts'
import { runCommand } from '../support/processes/cli.ts'

const OBJECTS = [
  secret('db', 'admin', { username: 'admin', password: 'of-the-admin' }),
  ...databaseService('shop', 4000),
]

/** `forward` is what the stand-in for kubectl does for "port-forward". */
async function runImport(engine: string, forward: string) {
  const folder = await mkdtemp(join(tmpdir(), 'import-'))
  onTestFinished(() => rm(folder, { recursive: true }))
  const api = serve({ fetch: fetchOver(OBJECTS), hostname: '127.0.0.1', port: 0 })
  onTestFinished(() => void api.close())
  await once(api, 'listening')
  const cluster = { server: `http://127.0.0.1:${(api.address() as AddressInfo).port}` }
  const file = await kubeconfig(join(folder, 'kubeconfig'), { cluster })
  const script = `#!/bin/sh\ncase $1 in config) cat ${file};; port-forward) ${forward};; *) exit 1;; esac\n`
  await writeFile(join(folder, 'kubectl'), script, { mode: 0o755 })
  const flags = `--kubeconfig=${file} -n db --engine=${engine} --admin-secret=admin --host=shop --port=4000 --database=shop`
  return runCommand(['import', ...flags.split(' ')], { env: { PATH: `${folder}:${process.env.PATH}` } })
}

test.each(['postgresql', 'mariadb'])('the driver of %s connects through the tunnel', async (engine) => {
  let connections = 0
  const server = createServer((socket) => {
    connections++
    socket.resume().end()
  }).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const { code, stderr } = await runImport(
    engine,
    `echo "Forwarding from 127.0.0.1:${port} -> 4000"; sleep 60`,
  )
  expect(stderr).toMatch(
    /^mintonce: The server shop.db.svc:4000 cannot be reached: .* Check --host, --port and --engine/,
  )
  expect({ code, connections }).toEqual({ code: 1, connections: 1 })
})

test('a denied tunnel reports the required permission', async () => {
  const { code, stderr } = await runImport('postgresql', 'echo "error: pods is forbidden" >&2')
  expect(stderr).toMatch(
    /^mintonce: the Service db\/shop cannot be reached through a tunnel: pods is forbidden\. .*pods\/portforward\n$/,
  )
  expect(code).toBe(1)
})
