import { rmSync } from 'node:fs'
import { chown, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { KeyPair } from '../certificates.ts'
import { removeAbandoned } from '../tools/cache.ts'
import { succeed } from './command.ts'
import { type Daemon, onProcessEnd, startDaemon } from './daemon.ts'

/** A temporary folder and the server that runs in it. */
export interface Place {
  readonly folder: string
  /** Makes the server's user the owner of a file. */
  readonly give: (path: string) => Promise<void>
  /** Copies a certificate and its key into the folder, owned by the server's user. */
  readonly giveCopy: (pair: KeyPair) => Promise<KeyPair>
  /** Runs a program in the folder as the server's user. Returns its stdout, or throws with its stderr. */
  readonly run: (program: string, args: readonly string[]) => Promise<string>
  /** Starts the server and waits until it answers. */
  readonly serve: (program: string, args: readonly string[], manners: Manners) => Promise<void>
  /** Stops the server and removes the folder. Safe to call twice. */
  readonly close: () => Promise<void>
}

interface Manners {
  /** Throws until the server answers. */
  readonly answers: () => Promise<unknown>
  /** Shuts down a server that must not be killed. */
  readonly quit?: () => Promise<unknown>
}

const READY_TIMEOUT_MS = 300_000
const POLL_MS = 50

/** PostgreSQL and MariaDB refuse to run as root, and every system has this user. */
const UNPRIVILEGED = { name: 'nobody', uid: 65_534, gid: 65_534 }

async function openPlace(name: string, dropsRoot: boolean): Promise<Place> {
  const prefix = `mintonce-${name}.`
  await removeAbandoned(tmpdir(), prefix)
  const folder = await mkdtemp(join(tmpdir(), `${prefix}${process.pid}.`))
  let daemon: Daemon | undefined
  let quit: Manners['quit']
  const forget = onProcessEnd(() => {
    daemon?.kill()
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 })
  })

  const give = async (path: string) => {
    if (dropsRoot) await chown(path, UNPRIVILEGED.uid, UNPRIVILEGED.gid)
  }
  const asOwner = [
    // Only GNU's env has --chdir.
    ...['sh', '-c', 'cd "$0" && exec "$@"', folder],
    // A MariaDB that starts deletes all temporary tables in TMPDIR, also those of other servers.
    ...['env', `TMPDIR=${folder}`],
    ...(dropsRoot ? ['setpriv', ...dropTo(UNPRIVILEGED), '--'] : []),
  ] as const
  await give(folder)

  return {
    folder,
    give,
    giveCopy: async ({ certFile, keyFile }) => {
      const copy = async (file: string) => {
        const path = join(folder, basename(file))
        await writeFile(path, await readFile(file), { mode: 0o600 })
        await give(path)
        return path
      }
      return { certFile: await copy(certFile), keyFile: await copy(keyFile) }
    },
    run: (program, args) => succeed(asOwner[0], [...asOwner.slice(1), program, ...args]),
    async serve(program, args, manners) {
      quit = manners.quit
      const all = [...asOwner.slice(1), program, ...args]
      daemon = await startDaemon(name, asOwner[0], all, join(folder, 'server.log'))
      await until(manners.answers, daemon)
    },
    async close() {
      try {
        if (daemon?.isRunning()) await quit?.()
      } finally {
        await daemon?.end()
        await rm(folder, { recursive: true, force: true, maxRetries: 3 })
        forget()
      }
    },
  }
}

/** Changing the user clears the signal that the kernel sends at the parent's death (prctl(2)), so it is set again. */
const dropTo = ({ uid, gid }: typeof UNPRIVILEGED): readonly string[] => [
  `--reuid=${uid}`,
  `--regid=${gid}`,
  '--clear-groups',
  '--pdeathsig=KILL',
]

async function until(answers: () => Promise<unknown>, daemon: Daemon): Promise<void> {
  const deadline = performance.now() + READY_TIMEOUT_MS
  for (;;) {
    const problem = await answers().then(
      () => undefined,
      (error: unknown) => error,
    )
    if (problem === undefined) return
    if (!daemon.isRunning()) throw new Error(`${daemon.name} ended:\n${await daemon.lastLines()}`)
    if (performance.now() > deadline) {
      throw new Error(`${daemon.name} does not answer:\n${await daemon.lastLines()}`, { cause: problem })
    }
    await sleep(POLL_MS)
  }
}

/** Sets up a server in a new folder, and cleans up if that fails. */
export const inPlace = async <T>(name: string, fill: (place: Place) => Promise<T>): Promise<T> =>
  fillOrClose(await openPlace(name, process.getuid?.() === 0), fill)

/** The same for a server in the cache: the user `nobody` cannot read root's home folder. */
export const inPlaceAsCurrentUser: typeof inPlace = async (name, fill) =>
  fillOrClose(await openPlace(name, false), fill)

async function fillOrClose<T>(place: Place, fill: (place: Place) => Promise<T>): Promise<T> {
  try {
    return await fill(place)
  } catch (error) {
    await place.close()
    throw error
  }
}
