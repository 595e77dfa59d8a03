/** The commands of the README of 0.6.0, in a clone of the working tree, with the example of that release. It has a Login for the admin Secret. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, inject, test } from 'vitest'
import { uninstallLogins } from '../../support/node/logins.ts'
import { fencesIn } from '../../support/pages/code.ts'
import { succeed } from '../../support/processes/command.ts'
import { buildRelease } from '../../support/tools/releases.ts'
import { withoutOperator, withPlugins } from '../states.ts'
import { testOverwrittenAdminSecret } from './overwritten-admin-secret.ts'

const RELEASED = await buildRelease('c45c12a7')
const EXAMPLE = join(RELEASED, 'examples/quick-start')

beforeAll(async () => {
  withPlugins()
  await uninstallLogins()
})
afterAll(withoutOperator)

test('the quick start of 0.6.0 installs, rotates and connects', async () => {
  const fences = fencesIn(await readFile(join(RELEASED, 'README.md'), 'utf8'))
  const script = fences
    .flatMap(({ mark, block }) => (mark === 'pods' ? block : []))
    .join('\n')
    .replace('examples/quick-start', EXAMPLE)
  const output = await succeed('bash', ['-euo', 'pipefail', '-c', script], { cwd: inject('clone') })
  expect(output).toMatch(/\nweb-a\|app_owner\n.*\nweb-b\|app_owner\nadmin_analysts_\w+\n$/s)
})

describe('the Login that delivers the admin Secret', () => testOverwrittenAdminSecret(EXAMPLE))
