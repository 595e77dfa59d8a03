import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { lockAccount } from '../../../../cli/kubectl/sharing/lock.ts'
import { nextTurn } from '../../../../src/core/time-limit.ts'
import { socketFolder } from '../../../support/network/socket-folder.ts'
import { ROOT } from '../../../support/root.ts'

const SLOW = { timeout: 90_000 }

const accountWith = (uid?: string) => ({ key: ['web'], uid })
const WEB = accountWith('production')

async function holdInAnotherProcess(folder: string) {
  const script = `const { lockAccount } = await import(process.argv[1])
    await lockAccount(${JSON.stringify(WEB)}, process.argv[2])
    console.log('locked')
    process.stdin.resume()`
  const holder = spawn(process.execPath, ['-e', script, join(ROOT, 'cli/kubectl/sharing/lock.ts'), folder])
  onTestFinished(() => void holder.kill('SIGKILL'))
  await once(holder.stdout, 'data')
  return holder
}

/** Returns the highest number of simultaneous holders. */
async function contend(folder: string): Promise<number> {
  let holders = 0
  async function hold(_: unknown, index: number): Promise<number> {
    // Some commands do not know the UID.
    const unlock = await lockAccount(index % 3 === 0 ? accountWith() : WEB, folder, SLOW.timeout)
    const seen = ++holders
    await nextTurn()
    holders--
    await unlock()
    return seen
  }
  return Math.max(...(await Promise.all(Array.from({ length: 20 }, hold))))
}

test('admits one holder at a time, and leaves no files', SLOW, async () => {
  const folder = await socketFolder()
  expect(await contend(folder)).toBe(1)
  expect(await readdir(folder)).toEqual([])
})

test.each(['before', 'while'])('recovers from a holder that is killed %s others wait', SLOW, async (when) => {
  const folder = await socketFolder()
  const holder = await holdInAnotherProcess(folder)
  const waiting = when === 'while' ? contend(folder) : undefined
  await nextTurn()
  holder.kill('SIGKILL')
  await once(holder, 'exit')
  expect(await (waiting ?? contend(folder))).toBe(1)
  expect(await readdir(folder)).toEqual([])
})

test(
  'gives up on a stopped holder, which keeps its lock and blocks no other account or cluster',
  SLOW,
  async () => {
    const folder = await socketFolder()
    const holder = await holdInAnotherProcess(folder)
    holder.kill('SIGSTOP')
    await expect(lockAccount(WEB, folder, 10)).rejects.toThrow('aborted')
    await expect(lockAccount(accountWith(), folder, 10)).rejects.toThrow('aborted')
    await (await lockAccount({ key: ['report'], uid: undefined }, folder, 10))()
    const unlockStaging = await lockAccount(accountWith('staging'), folder, 10)
    await expect(lockAccount(accountWith('staging'), folder, 10)).rejects.toThrow('aborted')
    await unlockStaging()
  },
)
