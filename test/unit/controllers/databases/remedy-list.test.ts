/**
 * Every place where the operator prints SQL must have a row in `test/engines/remedies`, which the full run tests on real
 * servers. This test reads those rows as text, because their modules start servers.
 */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ROOT } from '../../../support/root.ts'

/** A call of one of the functions that format SQL for a message. */
const FORMATS_SQL = /\b(printSql|settingSql\.print)\(/
/** A statement that is written out after a colon, or the words with which a message introduces SQL from elsewhere. */
const SHOWS_SQL =
  /: (ALTER|DROP|GRANT|REVOKE|TRUNCATE) |\b[Rr]un(:| as | in psql| there| this \$\{| \$\{)| as an administrator: /
const DECLARATION = /^(?:export )?(?:async )?(?:function|const) (\w+)/
const COMMENT = /^\s*(\/\/|\/?\*)/

/** The messages whose SQL another test in `test/engines` runs. */
const WITHOUT_ROW = [
  ['postgresql/owner-role.ts describeCreateRisk', 'providers/guides.test.ts runs it, on Supabase'],
  ['postgresql/restricted-settings.ts warnOfUncopiable', 'pgaudit.test.ts runs it'],
  ['converge/sessions.ts terminateOnHost', 'providers/kill.test.ts runs it'],
  [
    'converge/plan.ts withLockAdvice',
    'account-sets/repairs.ts runs it. It locks a user that no application has',
  ],
  ['reconcile/strays.ts describeForeign', 'account-sets/unlisted-users.ts runs it, for a removed user'],
  [
    'reconcile/strays.ts describeForeign',
    'account-sets/unlisted-users.ts runs it, for a name at another host',
  ],
  ['reconcile/strays.ts listAbandoned', 'account-sets/unlisted-users.ts runs it, for a retired application'],
  [
    'postgresql/create-database.ts adviseCreation',
    'account-sets/access.ts runs it, after the database was dropped',
  ],
  ['mysql/access.ts adviseCreation', 'account-sets/access.ts runs it, after the database was dropped'],
  ['mysql/read-users.ts readPasswords', 'account-sets/dual-password.ts runs it, with a password filled in'],
] as const

/** The declarations that only build SQL, each with a message that shows it. */
const BUILDERS: Readonly<Record<string, string>> = {
  'postgresql/read-users.ts toRemoveAttributes': 'postgresql/read-users.ts warnOfAttributes',
  'postgresql/read-users.ts lockSql': 'converge/plan.ts withLockAdvice',
  'postgresql/scripts.ts toScript': 'postgresql/other-databases.ts warnOfLeftDatabase',
  'postgresql/scripts.ts toGrantSql': 'postgresql/level-checks.ts listCauses',
}

const read = (file: string): string => readFileSync(join(ROOT, file), 'utf8')

/** Returns "FOLDER/FILE DECLARATION" for each line of the operator's code that matches. */
function listPlaces(pattern: RegExp): readonly string[] {
  return globSync('controllers/{databases,operator}/**/*.ts', { cwd: ROOT }).flatMap((file) => {
    let declaration = ''
    return read(file)
      .split('\n')
      .flatMap((line) => {
        declaration = DECLARATION.exec(line)?.[1] ?? declaration
        const place = `${file.split('/').slice(-2).join('/')} ${declaration}`
        return pattern.test(line) && !COMMENT.test(line) ? [place] : []
      })
  })
}

const messages = listPlaces(SHOWS_SQL)
const formatters = listPlaces(FORMATS_SQL)
const rows = [
  ...globSync('test/engines/remedies/*.ts', { cwd: ROOT }).flatMap(
    (file) => read(file).match(/(?<=printedBy: ')[^']+/g) ?? [],
  ),
  ...WITHOUT_ROW.map(([place]) => place),
]
const countIn = (list: readonly string[], place: string) => list.filter((each) => each === place).length

test('each message that shows SQL has a row', () => {
  expect(
    messages.filter((place) => countIn(rows, place) < countIn(messages, place)),
    'For each message here, add a row with this printedBy to test/engines/remedies, and run "npm run test:engines -- remedies"',
  ).toEqual([])
})

test('all formatted SQL belongs to a row, however its message is worded', () => {
  expect(
    formatters.filter((place) => !rows.includes(BUILDERS[place] ?? place)),
    'Add a row with this printedBy to test/engines/remedies. If it only builds SQL for another message, add it to BUILDERS in this file',
  ).toEqual([])
})

test('each row and builder names a place in the code', () => {
  expect(
    [...rows, ...Object.keys(BUILDERS)].filter(
      (place) => !messages.includes(place) && !formatters.includes(place),
    ),
    'This code was renamed, moved or removed. Update its printedBy in test/engines/remedies, or its entry in this file',
  ).toEqual([])
})
