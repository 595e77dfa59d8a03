/** What the built `kubectl mint` loads, starts and sends. test/control-plane/kubectl-proxy.test.ts covers `kubectl proxy`. */
import { spawn } from 'node:child_process'
import { writeFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { expect, test } from 'vitest'
import { account } from '../../support/in-memory/one-account.ts'
import { answerJson, serve, sharedCertificates, temporaryFolder } from '../../support/network/loopback.ts'
import { ended } from '../../support/processes/cli.ts'
import { REPORT_FETCH_API } from '../../support/processes/loaded-files.ts'
import { builtFile } from '../../support/tools/own-build.ts'

test('the probe notices the Fetch API', async () => {
  const args = [REPORT_FETCH_API, '--eval', 'new Headers()']
  expect((await ended(spawn(process.execPath, args))).stderr).toBe('loaded the Fetch API\n')
})

test('with --server, it mints and confirms in two requests on one connection, without the Fetch API', async () => {
  const { ca, server: pair } = await sharedCertificates()
  const api = Object.assign(account(), { accountSet: 'orders' })
  const { url, server, received } = await serve(({ url: path, body }, response) => {
    const [code, answer] = api.respond(path, JSON.parse(body || '{}').spec)
    answerJson(response, answer, code)
  }, pair)
  let connections = 0
  server.on('connection', () => connections++)
  const cwd = await temporaryFolder()
  await writeFile(join(cwd, 'ca'), ca)
  await writeFile(join(cwd, 'token'), 'token')
  const flags = [`--server=${url}`, '--ca-file=ca', '--token-file=token', '--group=credentials.cozystack.io']
  const args = [REPORT_FETCH_API, await builtFile('kubectl-mint.js'), 'web', '-o=password', ...flags]

  const result = await ended(spawn(process.execPath, args, { cwd, env: { PATH: cwd } }))
  expect(result).toEqual({ code: 0, stdout: 'hunter2\n', stderr: '' })
  expect(received.map((each) => basename(each.url))).toEqual(['mint?fieldValidation=Strict', 'web'])
  expect(connections).toBe(1)
})
