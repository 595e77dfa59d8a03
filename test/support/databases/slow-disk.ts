/** A disk whose syncs take as long as a test wants, which slows a real server's commits and nothing else. Linux only. */
import { chmod, truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { inPlaceAsCurrentUser } from '../processes/place.ts'
import { fromDebian } from '../tools/debian.ts'
import { installed } from '../tools/path.ts'

export interface SlowDisk {
  /** The arguments of `env` that put a server on this disk. */
  readonly variables: readonly string[]
  /** Sets how long each sync takes from now on. A new disk has no delay. */
  readonly setDelay: (milliseconds: number) => Promise<void>
  /** Ends the delay for good. The servers keep running. */
  readonly stop: () => Promise<void>
}

/** Pass the result to a server as its option `disk`. */
export const createSlowDisk = (): Promise<SlowDisk> =>
  inPlaceAsCurrentUser('slow-disk', async ({ folder, run, close }) => {
    if (installed('cc') === undefined) await fromDebian(['gcc', 'libc6-dev'])
    const [library, delay] = [join(folder, 'slow-disk.so'), join(folder, 'delay')]
    await run('cc', ['-shared', '-fPIC', '-o', library, join(import.meta.dirname, 'slow-disk.c')])
    await writeFile(delay, '')
    // The server may run as another user.
    for (const path of [folder, library]) await chmod(path, 0o755)
    return {
      variables: [`LD_PRELOAD=${library}`, `SLOW_DISK=${delay}`],
      setDelay: (milliseconds) => truncate(delay, milliseconds),
      stop: close,
    }
  })
