import { mkdir, rename, rm, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import type { Kube } from '../../../../src/k8s/kube.ts'
import { inClusterSend } from '../../../../src/k8s/node-in-cluster.ts'
import {
  answerJson,
  createAuthority,
  rawServer,
  serve,
  temporaryFolder,
} from '../../../support/network/loopback.ts'
import { access, event, failed, kubeBy, secret, subject, unreachable } from './scripted-fetch.ts'

/** A pod whose token is `one`. Its calls never time out, because that would also close their connections. */
async function podFor(url: string) {
  const folder = await temporaryFolder()
  const files = { tokenFile: join(folder, 'token'), caFile: join(folder, 'ca.crt') }
  const clock = { now: 0 }
  await writeFile(files.tokenFile, 'one\n')
  return { ...files, clock, kube: kubeBy(inClusterSend({ url, ...files, now: () => clock.now }), 600_000) }
}

/** A pod, and a server that accepts each of these tokens once. */
async function start(accepted: readonly string[], tls?: object) {
  const left = new Set(accepted.map((token) => `Bearer ${token}`))
  const server = await serve(
    ({ headers }, response) =>
      answerJson(response, secret, left.delete(`${headers.authorization}`) ? 200 : 401),
    tls,
  )
  const tokens = () => server.received.map(({ headers }) => headers.authorization?.slice('Bearer '.length))
  return { ...server, ...(await podFor(server.url)), tokens }
}

describe('a rotated token', () => {
  async function rotated(to = 'two') {
    const pod = await start(['one', 'two'])
    await pod.kube.ping()
    await writeFile(pod.tokenFile, to)
    return pod
  }

  test.each([60_000, -1])('is used without a 401 once the clock has moved by %i ms', async (now) => {
    const { kube, clock, tokens } = await rotated()
    clock.now = now
    await kube.ping()
    expect(tokens()).toEqual(['one', 'two'])
  })

  test.each([
    ['two', true, ['one', 'one', 'two']],
    ['wrong', false, ['one', 'one', 'wrong']],
    ['one', false, ['one', 'one']],
  ])('is tried once for a read after a 401, if it has changed: %s', async (to, ok, sent) => {
    const { kube, tokens } = await rotated(to)
    expect(await kube.ping()).toMatchObject({ ok })
    expect(tokens()).toEqual(sent)
  })

  test('is also tried for a review, which stores nothing', async () => {
    const { kube, tokens } = await rotated()
    await kube.reviewAccess(subject, access)
    expect(tokens()).toEqual(['one', 'one', 'two'])
  })

  test.each<[string, (kube: Kube) => Promise<unknown>]>([
    ['a create', (kube) => kube.createSecret(secret)],
    ['an update', (kube) => kube.updateSecret(secret)],
    ['a delete', (kube) => kube.deleteSecret('a', 's', secret.metadata)],
    ['an Event', (kube) => kube.createEvent(event, 0)],
  ])('does not repeat %s, but is used for the next one', async (_, write) => {
    const { kube, tokens } = await rotated()
    expect(await write(kube)).toEqual(failed({ reason: 'kube_unauthenticated' }))
    expect(await write(kube)).toMatchObject({ ok: true })
    expect(tokens()).toEqual(['one', 'one', 'two'])
  })
})

test('the last good token stays in use while its file is empty or missing', async () => {
  const { kube, tokenFile, tokens, clock } = await start(['one', 'two'])
  await kube.ping()
  clock.now = 60_000
  for (const content of ['', undefined, 'two']) {
    await (content === undefined ? rm(tokenFile) : writeFile(tokenFile, content))
    await kube.ping()
  }
  expect(tokens()).toEqual(['one', 'one', 'one', 'two'])
})

test.each<[string, (file: string) => Promise<unknown>, string]>([
  ['has two lines', (file) => writeFile(file, 'a\nb'), 'NO_CREDENTIALS'],
  ['has two words', (file) => writeFile(file, 'a b'), 'NO_CREDENTIALS'],
  ['is blank', (file) => writeFile(file, ' \n'), 'NO_CREDENTIALS'],
  ['is missing', rm, 'ENOENT'],
  ['is a folder', (file) => rm(file).then(() => mkdir(file)), 'EISDIR'],
])('nothing is sent if the token file %s', async (_, spoil, why) => {
  const { kube, tokenFile, tokens } = await start([])
  await spoil(tokenFile)
  expect(await kube.updateSecret(secret)).toEqual(unreachable(why, false))
  expect(tokens()).toEqual([])
})

test.each([
  ['a minute', 60_000],
  ['a 401', 0],
])('a rotated CA replaces the connection after %s', async (_, now) => {
  const folder = await temporaryFolder()
  const [before, after] = [await createAuthority(folder, 'before'), await createAuthority(folder, 'after')]
  const { kube, caFile, ...pod } = await start(['one', 'two'], await before.issue('server'))
  await symlink(before.caFile, caFile)
  expect(await kube.ping()).toMatchObject({ ok: true })

  Object(pod.server).setSecureContext(await after.issue('server'))
  // The kubelet swaps a link.
  await symlink(after.caFile, `${caFile}.new`)
  await rename(`${caFile}.new`, caFile)
  await writeFile(pod.tokenFile, 'two')
  pod.clock.now = now
  expect(await kube.ping()).toMatchObject({ ok: true })
  expect(pod.connectionsUsed()).toBe(2)
  await expect.poll(pod.connectionsOpen).toBe(1)
})

test('the connection of an unread 401 is closed', async () => {
  const { url, connectionsOpen } = await serve(({ headers }, response) => {
    if (headers.authorization === 'Bearer two') return answerJson(response, {})
    void writeFile(tokenFile, 'two').then(() => response.writeHead(401).write('{'))
  })
  const { kube, tokenFile } = await podFor(url)
  expect(await kube.ping()).toMatchObject({ ok: true })
  await expect.poll(connectionsOpen).toBe(1)
})

test.each(['2\r\n{}\r\n', 'ZZ\r\n'])(
  'a 401 that is interrupted after %j fails immediately',
  async (chunks) => {
    const head = 'HTTP/1.1 401 Unauthorized\r\nTransfer-Encoding: chunked\r\n\r\n'
    const { kube } = await podFor((await rawServer((socket) => socket.end(head + chunks))).url)
    expect(await kube.ping()).toMatchObject(failed({ reason: 'kube_unreachable', sent: true }))
  },
)
