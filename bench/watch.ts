/** `npm run bench:watch [-- SECONDS]`: 200 watchers and 10 mints a second, through kube-apiserver to one pod on the test node. */
import { readFile } from 'node:fs/promises'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { succeed } from '../test/control-plane/command.ts'
import { get } from '../test/pods/cluster.ts'
import { CREDENTIALS, startOnePod } from './one-pod.ts'

const WATCHERS = 200
const ACCOUNTS = 20
const seconds = process.argv[2] === '--quick' ? 2 : Number(process.argv[2] ?? 600)

const { send, resourceVersion } = await startOnePod(ACCOUNTS)
const pid = Number(await succeed('pgrep', ['--full', '--oldest', 'dist/node.js']))
const mebibytes = async (field: string) =>
  Math.round(
    Number(new RegExp(`${field}:\\s+(\\d+)`).exec(await readFile(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1024,
  )

const watchers = Array.from({ length: WATCHERS }, () => ({
  version: Number(resourceVersion),
  changes: 0,
}))
const total = { mints: 0, resumed: 0, leaks: 0 }

/** The API server ends a watch that falls behind. Like any client, this one then resumes. */
async function watch(watcher: (typeof watchers)[number]): Promise<void> {
  createInterface({ input: await send('GET', `${CREDENTIALS}?watch=1&resourceVersion=${watcher.version}`) })
    .on('line', (line) => {
      const version = Number(/"resourceVersion":"(\d+)"/.exec(line)?.[1])
      if (version > watcher.version) Object.assign(watcher, { version, changes: watcher.changes + 1 })
      if (/SCRAM|U0NSQU0t/.test(line)) total.leaks += 1
    })
    .on('close', () => {
      total.resumed += 1
      setTimeout(watch, 1000, watcher)
    })
}
for (const watcher of watchers) await watch(watcher)

const startedAt = performance.now()
const memory: number[] = []
const minting: Promise<unknown>[] = []
for (let index = 1; index <= seconds * 10; index += 1) {
  await sleep(Math.max(0, startedAt + index * 100 - performance.now()))
  minting.push(
    send('POST', `${CREDENTIALS}/u${index % ACCOUNTS}/mint`).then(
      (answer) => answer.resume().statusCode === 201 && total.mints++,
    ),
  )
  if (index % seconds === 0) memory.push(await mebibytes('VmRSS'))
}
await Promise.all(minting)
const behind = () => watchers.filter(({ changes }) => changes < total.mints).length
for (let tries = 0; behind() > 0 && tries < 600; tries += 1) await sleep(100)

const { restartCount } = (await get('-n mintonce pods')).items[0].status.containerStatuses[0]
console.log(`${WATCHERS} watchers, ${total.mints} of ${seconds * 10} mints in ${seconds} s; ${total.resumed} watches resumed
RSS after each tenth: ${memory.join(' ')} MiB; last / second: ${(Number(memory.at(-1)) / Number(memory[1])).toFixed(2)}
highest RSS: ${await mebibytes('VmHWM')} MiB; restarts: ${restartCount}
watchers that missed a change: ${behind()}; events with a stored value: ${total.leaks}`)
process.exit(total.mints > 0 && behind() + total.leaks === 0 ? 0 : 1)
