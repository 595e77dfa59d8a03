/** The plugins against an imitation of Cozystack's own API, through the real kubectl and without it. */
import { dirname, join } from 'node:path'
import { describe, expect, test } from 'vitest'
import {
  COZYSTACK_ACCOUNT,
  COZYSTACK_GROUP,
  COZYSTACK_PASSWORD,
  cozystackCredentials,
} from '../support/in-memory/cozystack-credentials.ts'
import { kubeconfig } from '../support/network/kubeconfig-file.ts'
import { answerJson, serve, sharedCertificates, temporaryFolder } from '../support/network/loopback.ts'
import { command } from '../support/processes/command.ts'
import { ownBuild } from '../support/tools/own-build.ts'
import { program } from '../support/tools/programs.ts'

const { namespace, name } = COZYSTACK_ACCOUNT
/** It also makes the plugins start the proxy at once. */
const WAIT = '--wait=1s'

describe.each<[string, boolean, readonly string[]]>([
  ['kubectl --raw', true, ['--request-timeout=2m']],
  ['kubectl proxy', true, [WAIT]],
  ['a direct connection', false, []],
])('through %s', (_, hasKubectl, flags) => {
  async function start() {
    const api = cozystackCredentials()
    const { ca, server: pair } = await sharedCertificates()
    const { url } = await serve((request, response) => {
      const { code, body, warning } = api.respond(request.url, request.body)
      if (warning) response.setHeader('Warning', warning)
      answerJson(response, body, code)
    }, pair)
    const folder = await temporaryFolder()
    const cluster = { server: url, 'certificate-authority-data': btoa(ca) }
    const config = await kubeconfig(join(folder, 'config'), { cluster, user: { token: 't' } })
    const env = { HOME: folder, PATH: hasKubectl ? dirname(await program('kubectl')) : folder }
    const target = [`--kubeconfig=${config}`, `--group=${COZYSTACK_GROUP}`, '-n', namespace, ...flags]
    const run = async (verb: string, ...args: readonly string[]) =>
      command(process.execPath, [join(await ownBuild(), `kubectl-${verb}.js`), ...target, ...args], { env })
    return { api, run }
  }

  test('a TTL and a command fail before minting', async () => {
    const { api, run } = await start()
    for (const args of [['--ttl=1h'], ['--', '/bin/echo', 'ran']])
      expect(await run('mint', name, ...args)).toMatchObject({
        code: 1,
        stdout: '',
        stderr: expect.stringMatching(/unknown field "spec.expirationSeconds"\nNothing was changed/),
      })
    expect(api.writes()).toEqual([])
  })

  test('a plain mint, a command with --keep and both forms of revocation work', async () => {
    const { api, run } = await start()
    const minted = await run('mint', name, '-o', 'password')
    expect(minted.stdout, minted.stderr).toBe(`${COZYSTACK_PASSWORD}\n`)
    expect(minted.stderr).not.toContain('unknown field')
    // That API does not report when a change is applied, so a wait cannot confirm it.
    const code = flags.includes(WAIT) ? 9 : 0
    expect(await run('revoke', '--person=jane')).toMatchObject({ code })
    expect(await run('mint', name, '--keep', '--', '/bin/echo', 'ran')).toMatchObject({
      code: 0,
      stdout: 'ran\n',
    })
    expect(await run('revoke', name)).toMatchObject({ code: 9 })
    expect(api.writes()).toEqual(['Mint', 'Revoke', 'Mint', 'Revoke'])
  })
})
