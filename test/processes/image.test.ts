import { spawn } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { imageFlags } from '../../bench/image-flags.ts'
import { ended } from '../support/processes/cli.ts'
import { ROOT } from '../support/root.ts'

/** Quick checks of the Dockerfile. `npm run test:platform-node` builds the image and runs it. */
const read = (name: string) => readFile(join(ROOT, name), 'utf8')

/** What the Dockerfile takes from the checkout. */
async function copied(): Promise<readonly string[]> {
  const lines = [...(await read('Dockerfile')).matchAll(/^COPY (?!--from)(.+) \S+$/gm)]
  return lines.flatMap(([, names = '']) => names.split(' '))
}

test('.dockerignore allows only the files that the Dockerfile copies', async () => {
  const [first, ...rest] = (await read('.dockerignore')).split('\n').filter((line) => /^[^#]/.test(line))
  expect(first).toBe('*')
  expect(rest.toSorted()).toEqual([...new Set(await copied())].map((name) => `!${name}`).toSorted())
})

test("the image's flags start V8 with 8 MiB for new objects", async () => {
  // V8 commits the pages on first use, and each page has a header.
  const script = `const { getHeapSpaceStatistics } = require('node:v8')
    const space = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space')
    console.log(Math.ceil((space.space_used_size + space.space_available_size) / 2 ** 20))`
  const { stdout } = await ended(spawn(process.execPath, [...(await imageFlags()), '-e', script]))
  expect(stdout).toBe('8\n')
})

test('an unknown bundle name is rejected', async () => {
  const { code, stderr } = await ended(
    spawn(process.execPath, [join(ROOT, 'dev/build.ts'), 'nodejs'], { cwd: tmpdir() }),
  )
  expect({ code, stderr }).toEqual({
    code: 2,
    stderr: 'there is no bundle nodejs: node, cli, worker, client, web-ui\n',
  })
})
