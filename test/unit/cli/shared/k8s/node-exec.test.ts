import { expect, onTestFinished, test } from 'vitest'
import { createExec } from '../../../../../cli/shared/k8s/node-exec.ts'
import { ok } from '../../../../../src/core/result.ts'
import {
  exitMessage,
  message,
  type Reaction,
  startExecEndpoint,
} from '../../../../support/network/exec-endpoint.ts'
import { createAuthority, temporaryFolder } from '../../../../support/network/loopback.ts'

const TARGET = { namespace: 'tenant-acme', pod: 'db-0', container: 'mariadb', command: ['sh', '-c', 'x y'] }

async function start(reaction: Reaction, options: object = {}, timeoutMs = 20_000) {
  const endpoint = await startExecEndpoint({ react: () => reaction, ...options })
  onTestFinished(endpoint.stop)
  const credentials = async () => ({ headers: { authorization: ['Bearer token'] }, tls: {} })
  return {
    ...endpoint,
    exec: createExec({ server: endpoint.url, credentials }, { timeoutMs, maxBytes: 65_536 }),
  }
}

const sh = (script: string): Reaction => ({ run: ['sh', '-c', script] })
const sends = (...messages: readonly Buffer[]): Reaction => ({
  handle: (socket) => {
    for (const each of messages) socket.send(each)
  },
})

test.each(['v5', 'v4'])('exec over %s sends the input, and returns output and exit code', async (version) => {
  const script = sh('read -r line; printf "got %s" "$line"; echo complaint >&2; exit 3')
  const { exec, requests } = await start(script, { protocol: `${version}.channel.k8s.io` })
  expect(await exec(TARGET, 'üñ\nmore\n')).toEqual(
    ok({ stdout: 'got üñ', stderr: 'complaint\n', exitCode: 3 }),
  )
  expect(requests).toEqual([{ ...TARGET, authorization: 'Bearer token' }])
})

test('exec closes the input where the protocol can, and returns a long output whole', async () => {
  const { exec } = await start(sh('cat'))
  const text = 'ü'.repeat(30_000)
  expect(await exec(TARGET, text)).toEqual(ok({ stdout: text, stderr: '', exitCode: 0 }))
})

test('exec joins messages, and ignores closed streams and anything after the status', async () => {
  const output = [message(1, 'a'), message(2, 'b'), message(1, 'c')]
  const { exec } = await start(sends(Buffer.of(255, 1), ...output, exitMessage(0), ...output, exitMessage(1)))
  expect(await exec(TARGET, '')).toEqual(ok({ stdout: 'ac', stderr: 'b', exitCode: 0 }))
  expect(process.stdout.writable).toBe(true)
})

const ERROR = { reason: 'kube_error', call: 'create pods/exec' }
const CUT_OFF = { reason: 'kube_unreachable', sent: true }

test.each<[string, Reaction, object, number?]>([
  ['a 401', { refuse: 401 }, { reason: 'kube_unauthenticated' }],
  ['a 403', { refuse: 403 }, { reason: 'kube_forbidden' }],
  ['a 404', { refuse: 404 }, { ...ERROR, code: 404 }],
  ['a close before the status', { handle: (socket) => socket.close() }, CUT_OFF],
  ['a break during a long input', { handle: (socket) => socket.terminate() }, CUT_OFF, 4_000_000],
  ['an unknown channel', sends(message(9, 'x')), ERROR],
  ['a status that is not JSON', sends(message(3, 'no')), ERROR],
  ['a status without an exit code', sends(message(3, '{"status":"Failure","code":500}')), ERROR],
  ['an exit code that is not a number', sends(exitMessage('x')), ERROR],
  ['too much output', sh('seq 20000'), ERROR],
])('exec fails after %s', async (_, reaction, failure, inputBytes = 0) => {
  const { exec } = await start(reaction)
  expect(await exec(TARGET, 'x'.repeat(inputBytes))).toMatchObject({ failure })
})

test('exec sends nothing to a server that is untrusted or down', async () => {
  const { issue } = await createAuthority(await temporaryFolder(), 'api')
  const { cert, key } = await issue('server')
  const { exec, requests, stop } = await start(sends(), { tls: { cert, key } })
  const why = 'UNABLE_TO_VERIFY_LEAF_SIGNATURE: its certificate is not trusted'
  expect(await exec(TARGET, '')).toMatchObject({ failure: { reason: 'kube_unreachable', why, sent: false } })
  expect(requests).toEqual([])
  await stop()
  expect(await exec(TARGET, '')).toMatchObject({ failure: { why: 'ECONNREFUSED', sent: false } })
})

test('exec stops at its timeout, and accepts only DNS names', async () => {
  const { exec } = await start(sends(), {}, 100)
  expect(await exec(TARGET, '')).toMatchObject({ failure: { reason: 'kube_timeout' } })
  await expect(exec({ ...TARGET, pod: 'a/../b' }, '')).rejects.toThrow(TypeError)
})
