/** handover.sql is complete, so that a DBA can review it. These tests keep it in sync with the operator's SQL. */
import { expect, test } from 'vitest'
import { writeHandover } from '../../../../cli/import/postgresql/handover.ts'
import { HANDOVER_TEMPLATE } from '../../../../cli/import/postgresql/handover-template.ts'
import {
  KINDS,
  MARKER_GRANT,
  PRIVILEGES,
} from '../../../../controllers/databases/postgresql/level-privileges.ts'
import { viewsReaching } from '../../../../controllers/databases/postgresql/objects.ts'
import { SAFE_SEARCH_PATH } from '../../../../controllers/databases/postgresql/printed-sql.ts'
import { DEFINER_CODE } from '../../../../controllers/databases/postgresql/privileged-code.ts'

const compact = (sql: string) => sql.replace(/\s+/g, ' ').trim()

const levelPrivileges = Object.entries({ ...PRIVILEGES, notes: MARKER_GRANT })
  .flatMap(([level, privileges]) => KINDS.map((kind) => `('${kind}', '${level}', '${privileges[kind]}')`))
  .join(', ')

test.each([
  ['code that runs as its owner', `( ${DEFINER_CODE} )`],
  ['views that reach the catalog', `${viewsReaching("relkind = 'f'")};`],
  ['the privileges of the access levels', `(VALUES ${levelPrivileges} )`],
])('handover.sql has the same definition of %s as the operator', (_, sql) => {
  expect(compact(HANDOVER_TEMPLATE)).toContain(compact(sql))
})

test('handover.sql sets a safe search path before it resolves any name', () => {
  const [before] = HANDOVER_TEMPLATE.split(SAFE_SEARCH_PATH)
  const statements = before?.split('\n').filter((line) => !/^(--|\\set |$)/.test(line))
  expect(statements).toEqual(["SET client_encoding = 'UTF8';"])
})

test('every variable is filled in, and a name that looks like one is not substituted', () => {
  const names = {
    databases: ['shop'] as const,
    oldOwner: 'postgres',
    operatorUser: 'mintonce',
    otherOwners: ['a', 'b'],
  }
  expect(writeHandover(names)).not.toMatch(/(?<!:):('\w+'|databases|other_owners|service_roles)/)
  expect(writeHandover(names)).toContain("ARRAY[E'a', E'b']::text[] AS other_owners")
  expect(writeHandover({ ...names, oldOwner: ':other_owners $&' })).toContain(
    "E':other_owners $&'::text AS old_owner",
  )
})
