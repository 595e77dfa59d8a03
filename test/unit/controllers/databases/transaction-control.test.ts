/** Behind a pooler, SQL that follows a COMMIT or a ROLLBACK in one text runs without the session's settings: see `Query`. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ROOT } from '../../../support/root.ts'

const SOURCES = [
  'controllers/databases/postgresql/**/*.ts',
  'cli/import/postgresql/**/*.ts',
  'cli/rotate-admin/servers/postgresql.ts',
]

/** Their SQL is printed for an administrator, and never sent. */
const SCRIPTS = [
  'controllers/databases/postgresql/scripts.ts',
  'controllers/databases/postgresql/differences/ownership.ts',
]

const COMMENT = /^\s*(\/\*|\*|\/\/).*/gm
/** The command is harmless at the end of a string. A chained transaction keeps the session, and `ROLLBACK PREPARED` ends another's. */
const WITHIN_A_TEXT = /\b(COMMIT|ROLLBACK)\b(?!'| AND CHAIN'| PREPARED)/

test('no query continues after a COMMIT or a ROLLBACK', () => {
  const files = globSync(SOURCES, { cwd: ROOT })
  const readCode = (file: string) => readFileSync(join(ROOT, file), 'utf8').replace(COMMENT, '')
  expect(files.filter((file) => WITHIN_A_TEXT.test(readCode(file))).sort()).toEqual(SCRIPTS.toSorted())
})
