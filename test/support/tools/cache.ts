import { createHash } from 'node:crypto'
import { readFileSync, readlinkSync } from 'node:fs'
import {
  glob,
  lstat,
  lutimes,
  mkdir,
  mkdtemp,
  readdir,
  readlink,
  rename,
  rm,
  stat,
  symlink,
} from 'node:fs/promises'
import { homedir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

/** The build cache. It is outside the checkout, so that a fresh clone can reuse it. */
export function cacheFolder(env: NodeJS.ProcessEnv = process.env): string {
  return env.MINTONCE_CACHE ?? join(env.XDG_CACHE_HOME ?? join(homedir(), '.cache'), 'mintonce')
}

/** Returns the cached folder for these input files, and calls `fill` if there is none. The folder appears atomically. */
export async function cachedFolder(
  name: string,
  inputs: readonly string[],
  fill: (folder: string) => Promise<void>,
): Promise<string> {
  const root = cacheFolder()
  const folder = join(root, `${name}-${digest(inputs)}`)
  if (await exists(folder)) return folder

  await withLock(name, async () => {
    if (await exists(folder)) return
    await removeAbandoned(root, `${name}.`)
    const unfinished = await mkdtemp(join(root, `${name}.${process.pid}.`))
    try {
      await fill(unfinished)
      await rename(unfinished, folder)
    } finally {
      await rm(unfinished, { recursive: true, force: true })
    }
  })
  return folder
}

const HEARTBEAT_MS = 5000
const MAX_SILENCE_MS = 60_000
/** The test node has its own, in which a process id means another process. */
const PID_NAMESPACE = process.platform === 'linux' ? readlinkSync('/proc/self/ns/pid') : ''

/** Suites run side by side, and may need the same download or build. One does the work while the others wait. */
export async function withLock<T>(name: string, work: () => Promise<T>): Promise<T> {
  const lock = join(cacheFolder(), 'locks', name)
  await mkdir(dirname(lock), { recursive: true })
  while (!(await take(lock))) await sleep(200)
  const heartbeat = setInterval(
    () => lutimes(lock, new Date(), new Date()).catch(() => undefined),
    HEARTBEAT_MS,
  )
  try {
    return await work()
  } finally {
    clearInterval(heartbeat)
    await rm(lock, { force: true })
  }
}

/** A lock is a symbolic link to its owner's process id: one call creates it with its content, or fails. */
async function take(lock: string): Promise<boolean> {
  try {
    await symlink(`${process.pid} ${PID_NAMESPACE}`, lock)
    return true
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error
  }
  // Its owner may release it meanwhile.
  if (await isAbandoned(lock).catch(() => false)) await rm(lock, { force: true })
  return false
}

async function isAbandoned(lock: string): Promise<boolean> {
  const [pid, namespace = PID_NAMESPACE] = (await readlink(lock)).split(' ')
  if (namespace === PID_NAMESPACE) return !isRunning(Number(pid))
  return Date.now() - (await lstat(lock)).mtimeMs > MAX_SILENCE_MS
}

function digest(inputs: readonly string[]): string {
  const hash = createHash('sha256')
  for (const file of inputs)
    hash
      .update(`${basename(file)}\0`)
      .update(readFileSync(file))
      .update('\0')
  return hash.digest('hex').slice(0, 16)
}

const DAY_MS = 24 * 60 * 60 * 1000

/** Removes what was built from earlier states of the sources. Recent folders stay, because another checkout may use them. */
export async function removeStale(pattern: string, current: string): Promise<void> {
  for await (const folder of glob(join(cacheFolder(), pattern))) {
    // Another process may be removing it too.
    const found = await stat(folder).catch(() => undefined)
    const isStale = found !== undefined && Date.now() - found.mtimeMs > DAY_MS
    if (isStale && folder !== current) await rm(folder, { recursive: true, force: true })
  }
}

/** Removes entries named `<prefix><pid>.*` whose process has exited. */
export async function removeAbandoned(root: string, prefix: string): Promise<void> {
  for (const entry of await readdir(root)) {
    if (!entry.startsWith(prefix)) continue
    const [pid] = entry.slice(prefix.length).split('.')
    if (!isRunning(Number(pid))) await rm(join(root, entry), { recursive: true, force: true })
  }
}

export function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM'
  }
}

async function exists(path: string): Promise<boolean> {
  return stat(path).then(
    () => true,
    () => false,
  )
}

/** Prints progress. */
export function report(step: string): void {
  process.stderr.write(`test setup: ${step}\n`)
}
