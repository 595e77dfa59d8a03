import { chmod, mkdir, readdir, rm, stat, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { findTerminals, joinTerminals } from '../../../../cli/kubectl/sharing/terminals.ts'
import { socketFolder } from '../../../support/network/socket-folder.ts'

// test/processes/kubectl/two-terminals.test.ts has real commands, and one that is killed.

const KEY = ['cluster', 'db', 'web']
const onCluster = (uid: string | undefined) => ({ account: { key: KEY, uid } })

async function machine() {
  const folder = join(await socketFolder(), 'terminals')
  const start = (passwordId: string, more: object = {}) =>
    joinTerminals({ ...onCluster('production'), passwordId, keep: false, ...more }, folder)
  return { folder, start }
}

test('the last command to exit may revoke the password of any other, unless that one uses --keep', async () => {
  const { folder, start } = await machine()
  const [first, second, third] = [await start('a'), await start('b'), await start('c', { keep: true })]
  expect((await stat(folder)).mode & 0o777).toBe(0o700)
  expect([(await second()).othersRun, (await third()).othersRun]).toEqual([true, true])
  const { othersRun, isDeferred } = await first()
  expect(othersRun).toBe(false)
  expect(['a', 'b', 'c', 'elsewhere'].filter(isDeferred)).toEqual(['a', 'b'])
  expect(await readdir(folder)).toEqual([])
})

test('of two commands that exit simultaneously, one may revoke both passwords', async () => {
  const { start } = await machine()
  const [first, second] = [await start('a'), await start('b')]
  const ended = await Promise.all([first(), second()])
  expect(ended.some(({ othersRun, isDeferred }) => !othersRun && ['a', 'b'].every(isDeferred))).toBe(true)
})

test('a command that starts while the last one exits keeps its password and its files', async () => {
  const { start } = await machine()
  const first = await start('a')
  const [ended, second] = await Promise.all([first(), start('b')])
  expect(ended.isDeferred('b')).toBe(false)
  const third = await start('c')
  expect([(await third()).othersRun, (await second()).othersRun]).toEqual([true, false])
})

test('commands of other accounts do not count', async () => {
  const { start } = await machine()
  const [own, other] = [await start('a'), await start('b', { account: { key: ['another'], uid: undefined } })]
  const { othersRun, isDeferred } = await own()
  expect([othersRun, isDeferred('b')]).toEqual([false, false])
  expect((await other()).isDeferred('b')).toBe(true)
})

test('commands on another cluster with the same URL do not count, and keep their files', async () => {
  const { folder, start } = await machine()
  const [staging, deferred] = [await start('a', onCluster('staging')), await start('b', onCluster('staging'))]
  await deferred()
  expect(await findTerminals(onCluster('production').account, folder)).toEqual([])
  const { othersRun, isDeferred } = await (await start('c'))()
  expect([othersRun, isDeferred('b')]).toEqual([false, false])
  expect((await staging()).isDeferred('b')).toBe(true)
  expect(await readdir(folder)).toEqual([])
})

test('a command without a UID counts for every cluster, until the last command exits', async () => {
  const { folder, start } = await machine()
  const [staging, unknown] = [await start('a', onCluster('staging')), await start('b', onCluster(undefined))]
  expect((await (await start('c'))()).othersRun).toBe(true)
  await unknown()
  expect((await (await start('d'))()).othersRun).toBe(false)
  expect((await staging()).isDeferred('b')).toBe(true)
  expect(await readdir(folder)).toEqual([])
})

test('a command whose folder was removed is the last', async () => {
  const { folder, start } = await machine()
  const leave = await start('a')
  await rm(folder, { recursive: true })
  expect((await leave()).othersRun).toBe(false)
})

test.each<[string, (path: string) => Promise<unknown>]>([
  ['open to others', (path) => mkdir(path).then(() => chmod(path, 0o777))],
  ['a link', (path) => symlink('.', path)],
  ['a file', (path) => writeFile(path, '', { mode: 0o600 })],
])('a folder that is %s is not used', async (_what, make) => {
  const { folder, start } = await machine()
  await make(folder)
  await expect(start('a')).rejects.toThrow(/only you can open|EEXIST/)
})

test('a folder whose path is too long for a socket is not used', async () => {
  const folder = join(await socketFolder(), 'x'.repeat(80))
  await expect(
    joinTerminals({ ...onCluster('production'), passwordId: 'a', keep: false }, folder),
  ).rejects.toThrow('too long')
})

test('does not look for lenders in a folder that another user owns', async () => {
  const { folder, start } = await machine()
  onTestFinished(await start('a').then((leave) => async () => void (await leave())))
  const find = () => findTerminals({ key: KEY, uid: undefined }, folder)
  expect(await find()).toHaveLength(1)
  const { uid } = await stat(folder)
  const geteuid = vi.spyOn(process as { geteuid: () => number }, 'geteuid').mockReturnValue(uid + 1)
  onTestFinished(() => geteuid.mockRestore())
  await expect(find()).rejects.toThrow('only you can open')
})
