/** The plug-ins in front of the real function. The team has no AccountSet, so nothing applies a change. */

import { expect, test } from 'vitest'
import { createCalls } from '../../../../cli/kubectl/calls.ts'
import { revokeAfterCommand } from '../../../../cli/kubectl/revoke-after-command.ts'
import { toExchange } from '../../../../src/client/exchange.ts'
import { callOver } from '../../../support/in-memory/app-over.ts'
import { syncCluster, TENANT } from '../../../support/in-memory/sync-cluster.ts'
import { declareTeam } from '../../../support/in-memory/team-secret.ts'
import type { Anything } from '../../../support/kube.ts'
import { runAgainst } from './fake-credentials.ts'

const [name, group] = ['orders.analysts', 'core.cozystack.io']
const [FIRST, SECOND] = ['role/botocore-session-1', 'role/botocore-session-2']

/** `FIRST` has minted. */
async function start() {
  const cluster = { ...(await syncCluster()), caller: FIRST }
  await declareTeam(cluster)
  async function fetch(request: Request): Promise<Response> {
    const [, path = ''] = request.url.split(`/namespaces/${TENANT}/`)
    const { spec } = JSON.parse((await request.text()) || '{}')
    const { status, body, warning } = await callOver(cluster, request.method, path, TENANT, spec)
    return Response.json(body, { status, headers: warning ? { warning } : {} })
  }
  const mint = async () => (await callOver(cluster, 'POST', `credentials/${name}/mint`)).body
  const minted = await mint()

  const said: string[] = []
  const say = (line: string) => void said.push(line)
  const command: Anything = { verb: 'mint', name, namespace: TENANT, group, target: { flags: [] } }
  const calls = createCalls(command, { exchange: toExchange(fetch) }, say)
  async function endCommand(expected = 'failed'): Promise<string> {
    const revocation = await revokeAfterCommand({ minted, isDeferred: () => false }, { command, calls, say })
    expect(revocation).toBe(expected)
    return said.join('\n')
  }
  const revoke = (...args: string[]) =>
    runAgainst(fetch, 'revoke', [...args, '-n', TENANT, `--group=${group}`])
  async function findAccount(): Promise<Anything> {
    const { items } = (await callOver(cluster, 'GET', 'credentials')).body
    return items.find(({ spec }: Anything) => spec.person === FIRST)
  }
  return { cluster, minted, calls, mint, endCommand, revoke, findAccount }
}

test.each([
  ['has no account', false],
  ['has a revoked account', true],
])(
  'the revocation fails if the caller now has a name that %s, and the printed command works',
  async (_, hasAccount) => {
    const { cluster, minted, mint, endCommand, revoke, findAccount } = await start()
    cluster.caller = SECOND
    if (hasAccount) await mint().then(() => revoke(name))

    const [why, failure, advice = '', ...more] = (await endCommand()).split('\n')
    expect(why).toContain(`has changed from ${FIRST} to ${SECOND}`)
    expect(failure).toContain(
      `REVOCATION FAILED: the password of ${name} may still work until ${minted.status.expiresAt}.`,
    )
    expect([advice, more]).toEqual([`  kubectl revoke --person=${FIRST} -n ${TENANT} --group=${group}`, []])
    expect((await findAccount()).status.password.origin).toBe('Minted')

    await revoke(`--person=${FIRST}`)
    expect((await findAccount()).status.password.origin).toBe('Revoked')
  },
)

test('a wait does not mistake a change of the name for a newer password', async () => {
  const { cluster, minted, calls } = await start()
  cluster.caller = SECOND
  expect(await calls.wait(minted, 3_600_000, undefined)).toEqual({
    code: 8,
    but: expect.stringContaining('your name in Kubernetes has changed'),
  })
})

test('kubectl revoke does not print "revoked" for a name without an account', async () => {
  const { cluster, revoke } = await start()
  cluster.caller = SECOND
  expect(await revoke(name)).toMatchObject({
    code: 4,
    stdout: `credential/${name} unchanged: ${SECOND} has no password in this team\n`,
    stderr: expect.stringContaining('that name changes'),
  })
})

test('a newer password that is not applied does not confirm that the old one is invalid', async () => {
  const { mint, endCommand } = await start()
  await mint()
  expect(await endCommand('unnecessary')).toMatch(/^Nothing was revoked: .*\nwarning: .* may still work$/)
})

test('a deleted Secret is reported as a failed revocation instead of a newer password', async () => {
  const { cluster, endCommand, findAccount } = await start()
  const { metadata } = await findAccount()
  await cluster.admin.remove(`/api/v1/namespaces/${TENANT}/secrets/${metadata.name}.account`)
  expect(await endCommand()).toMatch(/has lost the password.*\n.*REVOCATION FAILED: .* may still work\. Mint/)
})
