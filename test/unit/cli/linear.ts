/** Checks that the work of a command grows no faster than its input, without depending on a clock. */

import { Session } from 'node:inspector/promises'
import { join } from 'node:path'
import { expect } from 'vitest'
import { ROOT } from '../../support/root.ts'
import { SOURCE_FOLDERS } from '../../support/tools/build-files.ts'

/** The calls of each function in the source, as V8 counts them. A scan of a list calls its callback for each item. */
async function countCalls(work: () => Promise<unknown>): Promise<ReadonlyMap<string, number>> {
  const session = new Session()
  session.connect()
  try {
    await session.post('Profiler.enable')
    await session.post('Profiler.startPreciseCoverage', { callCount: true })
    await work()
    const { result } = await session.post('Profiler.takePreciseCoverage')
    const scripts = result.filter(({ url }) =>
      SOURCE_FOLDERS.some((folder) => url.includes(join(ROOT, folder, '/'))),
    )
    return new Map(
      scripts.flatMap(({ url, functions }) =>
        functions.map(({ functionName, ranges: [whole] }) => [
          `${url} ${functionName}@${whole?.startOffset}`,
          whole?.count ?? 0,
        ]),
      ),
    )
  } finally {
    session.disconnect()
  }
}

const [SMALL, LARGE] = [10, 100]

/** Each function is judged by itself, so that a cheap scan cannot hide behind the rest of the work. */
export async function expectLinear(run: (count: number) => Promise<unknown>): Promise<void> {
  const small = await countCalls(() => run(SMALL))
  const large = await countCalls(() => run(LARGE))
  const total = [...large.values()].reduce((sum, calls) => sum + calls, 0)
  expect(total, 'V8 counts the calls').toBeGreaterThan(100 * LARGE)
  // The allowance covers a second page, and the first few messages of a kind.
  const growing = [...large].filter(([name, calls]) => calls > 12 * (small.get(name) ?? 0) + 10 * LARGE)
  expect(growing).toEqual([])
}
