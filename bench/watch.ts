/** `npm run bench:watch [-- SECONDS]`: 200 watchers while 10 mints a second go on, in front of a real kube-apiserver. */
import { readFile } from 'node:fs/promises'
import { get, type IncomingMessage } from 'node:http'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { backendOf } from '../test/contract/backends/node-process.ts'
import { startRealApiServer } from '../test/contract/backends/real-api-server.ts'
import { createTenant } from '../test/contract/tenant.ts'
import { startEntry } from '../test/helpers/entry.ts'

const WATCHERS = 200
const USERS = 20
const seconds = process.argv[2] === '--quick' ? 5 : Number(process.argv[2] ?? 600)

const dockerfile = await readFile(join(import.meta.dirname, '../Dockerfile'), 'utf8')
const flags = dockerfile.match(/--max-[\w-]+=\d+/g) ?? []
const api = await startRealApiServer()
const entry = await startEntry(api, {}, { file: join(import.meta.dirname, '../dist/node.js'), flags })
const backend = backendOf(api, entry)
const rss = async () =>
  Math.round(Number(/VmRSS:\s+(\d+)/.exec(await readFile(`/proc/${entry.pid}/status`, 'utf8'))?.[1]) / 1024)

try {
  const acme = await createTenant(backend)
  await acme.release('Postgres', 'orders', {
    users: Object.fromEntries(Array.from({ length: USERS }, (_, index) => [`u${index}`, {}])),
  })
  const { resourceVersion } = (await acme.list()).body.metadata
  const watchers = Array.from({ length: WATCHERS }, () => ({ version: Number(resourceVersion), changes: 0 }))
  const total = { mints: 0, resumed: 0, leaks: 0, isOver: false }

  /** The API server ends a watch that falls behind. Like any client, this one then resumes. */
  async function watch(watcher: (typeof watchers)[number]): Promise<void> {
    const url = `http://127.0.0.1:${entry.port}${acme.path('')}?watch=1&resourceVersion=${watcher.version}`
    const input = await new Promise<IncomingMessage>((resolve) =>
      get(url, { headers: { Authorization: `Bearer ${acme.tokens.viewer}` } }, resolve),
    )
    createInterface({ input })
      .on('line', (line) => {
        const version = Number(/"resourceVersion":"(\d+)"/.exec(line)?.[1])
        if (version > watcher.version) Object.assign(watcher, { version, changes: watcher.changes + 1 })
        if (/SCRAM|U0NSQU0t/.test(line)) total.leaks += 1
      })
      .on('close', () => {
        if (total.isOver) return
        total.resumed += 1
        void watch(watcher)
      })
  }
  for (const watcher of watchers) await watch(watcher)

  const startedAt = performance.now()
  const memory: number[] = []
  const minting: Promise<unknown>[] = []
  for (let index = 1; index <= seconds * 10; index += 1) {
    await sleep(Math.max(0, startedAt + index * 100 - performance.now()))
    minting.push(
      acme.mint(`postgres-orders.u${index % USERS}`).then(({ status }) => status === 201 && total.mints++),
    )
    if (index % seconds === 0) memory.push(await rss())
  }
  await Promise.all(minting)
  const behind = () => watchers.filter(({ changes }) => changes < total.mints).length
  for (let tries = 0; behind() > 0 && tries < 600; tries += 1) await sleep(100)
  total.isOver = true
  console.log(
    `${WATCHERS} watchers, ${total.mints} of ${seconds * 10} mints in ${seconds} s; ${total.resumed} watches resumed`,
  )
  console.log(
    `RSS after each tenth: ${memory.join(' ')} MiB; last / second: ${(Number(memory.at(-1)) / Number(memory[1])).toFixed(2)}`,
  )
  console.log(`watchers that missed a change: ${behind()}; events with a stored value: ${total.leaks}`)
  if (total.mints === 0 || behind() + total.leaks > 0) process.exitCode = 1
} finally {
  await backend.stop()
}
