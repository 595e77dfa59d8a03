import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { succeed } from '../../test/control-plane/command.ts'
import { program } from '../../test/control-plane/programs.ts'
import { installEngines } from '../../test/engines/install.ts'
import type { Row } from './row.ts'

const ROOT = join(import.meta.dirname, '../..')

/** Runs `bench/pods.ts` on the test node, whose network only its own processes reach. Needs root. */
export const pods: Row = {
  name: 'pods',
  async run({ folder, isQuick }) {
    const findings = join(folder, 'pods.json')
    const { psql } = await installEngines()
    const inside = [
      process.execPath,
      'bench/pods.ts',
      findings,
      await program('vault'),
      psql,
      isQuick ? '1' : '9',
    ]
    await succeed(process.execPath, ['test/node/run.ts', ...inside], { cwd: ROOT, env: { TEST_IMAGE: '' } })
    return JSON.parse(await readFile(findings, 'utf8'))
  },
}
