/** The generated pages are current, and describe all that the code has, and nothing else. */

import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, expectTypeOf, test } from 'vitest'
import { ALERT_RULES } from '../../../dev/reference/alerts-page.ts'
import { fieldsOf, fieldTable, withoutRepeat } from '../../../dev/reference/fields.ts'
import { FOLDER, generatePages } from '../../../dev/reference/generate.ts'
import { findShared, removeShared } from '../../../dev/reference/help-text.ts'
import { KINDS, type Schema } from '../../../dev/reference/schemas.ts'
import { ACCOUNT_SET_REASONS } from '../../../dev/reference/tables/account-set.ts'
import { ALERT_CONDITIONS } from '../../../dev/reference/tables/alerts.ts'
import { APPLIED_REASONS } from '../../../dev/reference/tables/credential.ts'
import { EVENTS } from '../../../dev/reference/tables/events.ts'
import { FAILURE_CODES } from '../../../dev/reference/tables/failure-codes.ts'
import { LOG_EVENTS } from '../../../dev/reference/tables/log-events.ts'
import { DEGRADED_REASONS, READY_REASONS, ROTATABLE_REASONS } from '../../../dev/reference/tables/login.ts'
import { METRICS } from '../../../dev/reference/tables/metrics.ts'
import { ANCHOR_REASONS } from '../../../dev/reference/tables/trust-anchor.ts'
import type { LogEvent } from '../../../src/core/log-events.ts'
import { NOTICE_REASONS } from '../../../src/core/notice.ts'
import { readText } from '../../support/pages/page.ts'
import { ROOT } from '../../support/root.ts'

const pages = generatePages()

describe('the pages', () => {
  const STALE = 'this is stale: run "npm run docs:reference"'

  test.each([...pages.keys()])('%s is current', async (path) => {
    expect(await readText(path).catch(() => ''), STALE).toBe(pages.get(path))
  })

  test.each([...pages])('%s hides its notice from readers, and labels no link with a path', (_path, text) => {
    expect(text).toMatch(/^<!-- Do not edit: .* -->$/m)
    expect(text).not.toMatch(/\[docs\/\S+\]\(/)
  })

  test(`${FOLDER} has no leftover generated page`, () => {
    const others = globSync(`${FOLDER}/*`, { cwd: ROOT }).filter((path) => !pages.has(path))
    const isGenerated = (path: string) => readFileSync(join(ROOT, path), 'utf8').includes('docs:reference')
    expect(others.filter(isGenerated), 'delete these pages').toEqual([])
  })
})

describe.each(Object.entries(KINDS))('the fields of %s', (_name, { source, schema }) => {
  test('have descriptions', () => {
    const silent = fieldsOf(schema).filter((field) => !field.schema.description?.trim().endsWith('.'))
    expect(
      silent.map(({ path }) => path),
      `describe them in ${source}, in whole sentences`,
    ).toEqual([])
  })
})

test("a field's row shows its full path and limits, and escapes Markdown", () => {
  const name: Schema = {
    description: 'Not <a>|*b*, but `<c>|*`. See docs/databases/tls-for-clients.md.',
    type: 'string',
    maxLength: 9,
  }
  const users: Schema = {
    description: 'The users.',
    type: 'array',
    minItems: 1,
    maxItems: 2,
    items: { type: 'object', required: ['name'], properties: { name } },
  }
  const [, , ...rows] = fieldTable(fieldsOf({ properties: { users } }, 'spec')).split('\n')
  expect(rows).toEqual([
    '| `spec.users` | list of objects, 1 to 2 entries | The users. |',
    '| `spec.users[].name` | string, required, up to 9 characters | Not \\<a>\\|\\*b\\*, but `<c>\\|*`. See [TLS for clients](../databases/tls-for-clients.md). |',
  ])
})

test('an object refers to another one only if both have the same fields', () => {
  const object = (type: string): Schema => ({ description: 'A hook.', properties: { url: { type } } })
  const aliased = object('string')
  const kind = { properties: { first: aliased, same: aliased, other: object('integer') } }
  const paths = fieldsOf(withoutRepeat(kind, 'same', 'first')).map(({ path }) => path)
  expect(paths).toEqual(['first', 'first.url', 'same', 'other', 'other.url'])
  expect(() => withoutRepeat(kind, 'other', 'first')).toThrow('other does not have the same fields as first')
})

test('commands share an option or a section only if its words are the same', () => {
  const exitCodes = 'Exit codes:\n  0  Success'
  const first = `Options:\n  -n NAME  watch it\n  --context NAME  use this\n          context\n\n${exitCodes}`
  const second = `Options:\n  --context NAME    use this context\n  -n NAME  check it\n\n${exitCodes}`
  expect(removeShared(first, findShared([first, second], 2))).toMatchObject({
    removed: { options: [{ usage: '--context NAME' }], sections: [{ heading: 'Exit codes' }] },
    rest: 'Options:\n  -n NAME  watch it',
  })
})

test('the described alerts are those that are installed', () => {
  expect(Object.keys(ALERT_CONDITIONS)).toEqual(ALERT_RULES.map(({ alert }) => alert))
})

/** The source in these folders, without the list of log events, which would name even those that nothing logs. */
const sourceOf = (folders: string): string =>
  globSync(`${folders}/**/*.ts`, { cwd: ROOT, exclude: ['src/core/log-events.ts'] })
    .map((path) => readFileSync(join(ROOT, path), 'utf8'))
    .join('\n')

const namesIn = (...tables: readonly object[]): readonly string[] => tables.flatMap(Object.keys)

const unusedIn = (source: string, names: readonly string[]): readonly string[] =>
  names.filter((name) => !source.includes(`'${name}'`))

const source = sourceOf('{src,controllers,cli}')

test('the log events are those that the code logs', () => {
  type Groups = typeof LOG_EVENTS
  type Described = { [Group in keyof Groups]: keyof Groups[Group] }[keyof Groups]
  // If the compiler stops here, describe the new event in dev/reference/tables/log-events.ts.
  expectTypeOf<Exclude<LogEvent, Described>>().toBeNever()
  expect(unusedIn(source, namesIn(...Object.values(LOG_EVENTS))), 'nothing logs these').toEqual([])
})

/** The pooler's SQL objects have the same prefix. */
const METRIC_NAME = /(?<=')mintonce_(?!auth|pooler)\w+(?=')/g

test('the metrics are those that the code creates', () => {
  const created = sourceOf('{src/node,controllers}').match(METRIC_NAME)
  expect(new Set(namesIn(...Object.values(METRICS))), 'correct dev/reference/tables/metrics.ts').toEqual(
    new Set(created),
  )
})

/** An Event takes any text as its reason, so the compiler cannot list them. These are the ways in which the code gives one. */
const GIVES_REASON = /\breason: [^,\n]+|\b(?:say|warn|reject|secretEvent)\(\s*(?:\w+, )?'\w+'/g
/** An admission webhook's refusal has one of Kubernetes' own reasons. */
const OF_KUBERNETES = ['Conflict', 'Forbidden', 'Invalid']
/** The findings of `check` and `doctor` carry their own explanation. */
const OF_FINDINGS = ['LegacyPassword', 'MissingWiring', 'OtherWriter']
/** The reasons in `bypasses` are described beside the rules of the access levels. */
const levelsPage = await readText('docs/databases/access-levels.md')
const OF_BYPASSES = levelsPage.match(/(?<=^\| `)[A-Z][a-z]\w+(?=` \|)/gm) ?? []

const { login, accountSet, ...serverEvents } = EVENTS

describe.each([
  {
    folders: '{src/credentials,src/platform,cli/conversion,cli/jobs}',
    own: namesIn(...Object.values(serverEvents)),
    others: [
      ...namesIn(ANCHOR_REASONS, ...Object.values(FAILURE_CODES)),
      ...OF_KUBERNETES,
      ...NOTICE_REASONS,
      ...OF_FINDINGS,
    ],
  },
  {
    folders: 'controllers/logins',
    own: namesIn(login, READY_REASONS, ROTATABLE_REASONS, DEGRADED_REASONS),
    others: namesIn(APPLIED_REASONS),
  },
  // NotStarted is only the value of a metric's label.
  {
    folders: 'controllers/{operator,databases}',
    own: [...namesIn(accountSet, ACCOUNT_SET_REASONS), ...OF_BYPASSES],
    others: ['NotStarted'],
  },
])('the reasons in $folders', ({ folders, own, others }) => {
  const text = sourceOf(folders)

  test('have descriptions', () => {
    const places = text.match(GIVES_REASON) ?? []
    const given = places.flatMap((place) => place.match(/(?<!=== ')(?<=')[A-Z]\w+(?=')/g) ?? [])
    const described = new Set([...own, ...others])
    expect(given).not.toEqual([])
    expect(
      given.filter((reason) => !described.has(reason)),
      'describe them in dev/reference/tables',
    ).toEqual([])
  })

  test('include all that are described', () => {
    expect(unusedIn(text, own), 'remove them from dev/reference/tables').toEqual([])
  })
})
