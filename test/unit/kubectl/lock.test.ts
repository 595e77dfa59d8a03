import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { nextTurn } from '../../../src/core/time-limit.ts'
import { lockAccount } from '../../../src/kubectl/sharing/lock.ts'
import { socketFolder } from '../../support/network/socket-folder.ts'
import { ROOT } from '../../support/root.ts'

const SLOW = { timeout: 90_000 }

async function holdInAnotherProcess(folder: string) {
  const script = `const { lockAccount } = await import(process.argv[1])
    await lockAccount(['web'], process.argv[2])
    console.log('locked')
    process.stdin.resume()`
  const holder = spawn(process.execPath, ['-e', script, join(ROOT, 'src/kubectl/sharing/lock.ts'), folder])
  onTestFinished(() => void holder.kill('SIGKILL'))
  await once(holder.stdout, 'data')
  return holder
}

/** Returns the highest number of simultaneous holders. */
async function contend(folder: string): Promise<number> {
  let holders = 0
  async function hold(): Promise<number> {
    const unlock = await lockAccount(['web'], folder, SLOW.timeout)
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

test('gives up on a stopped holder, which keeps its lock and blocks no other account', SLOW, async () => {
  const folder = await socketFolder()
  const holder = await holdInAnotherProcess(folder)
  holder.kill('SIGSTOP')
  await expect(lockAccount(['web'], folder, 10)).rejects.toThrow('aborted')
  await expect(lockAccount(['web'], folder, 10)).rejects.toThrow('aborted')
  await (await lockAccount(['report'], folder, 10))()
})
