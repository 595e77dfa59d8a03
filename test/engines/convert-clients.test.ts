import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import type { Converted } from '../../cli/conversion/convert-release.ts'
import { Cluster } from '../support/in-memory/conversion-cluster.ts'
import { startClickhouse } from './clickhouse.ts'
import type { Engine } from './engine.ts'
import { startMariadb } from './mariadb.ts'
import { startPostgres } from './postgres.ts'
import { sha256 } from './verifiers.ts'

let cluster: Cluster
beforeEach(() => {
  cluster = new Cluster()
})

/** Passwords that somebody might trim, decode, cut or normalise, by username. */
const AWKWARD: Readonly<Record<string, string>> = {
  ordinary: 'hfGd7Yb2QpLs0XvN',
  newline: 'secret\n',
  carriage: 'secret\r\n',
  spaces: '  two  words ',
  tab: 'tab\tinside',
  quotes: `it's "quoted" \`\\' ; -- $(id) \\\\`,
  encoded: 'p@ss/w%25rd$"x',
  base64like: 'c2VjcmV0LWJ1dC1ub3Q=',
  padded: 'YWJj====',
  hexlike: '5f4dcc3b5aa765d61d8327deb882cf99',
  starlike: '*2470C0C06DEE42FD1618BB99005ADCA2EC9D1E19',
  yamllike: '0x1F',
  brackets: '<a&b>{{ .Values }}',
  kibibyte: 'k1B-'.repeat(256),
  umlaut: 'Größe-Ⅷ-naïve',
  astral: '🔑 пароль 密碼',
  // RFC 4013: mapped to nothing, mapped to a space, and what NFKC composes or takes apart.
  softHyphen: 'I\u00adX',
  noBreakSpace: 'two\u00a0words',
  romanNine: '\u2168',
  ligature: 'o\ufb03ce',
  decomposed: 'e\u0301tat',
  // Prohibited there, so that PostgreSQL takes the bytes as they are: a code point that Unicode 3.2 does not assign, and
  // letters of both directions.
  unassigned: 'x\u0221y',
  bothDirections: 'a\u0627b',
}

/** The same password in another form, as SASLprep has it; of RFC 4013, section 3, the second and the fourth. */
const PREPARED: Readonly<Record<string, string>> = {
  softHyphen: 'IX',
  noBreakSpace: 'two words',
  romanNine: 'IX',
  ligature: 'office',
  decomposed: '\u00e9tat',
}

/** Near misses, including the password without its surrounding whitespace. */
const near = (password: string): readonly string[] => [
  `${password}x`,
  password.slice(0, -1),
  ...(password.trim() === password ? [] : [password.trim()]),
]

/** ClickHouse's client cannot send control characters, so OpenSSL checks those values instead. */
const hasControls = (password: string): boolean => Array.from(password).some((character) => character < ' ')

const ENGINES = [
  ['Postgres', startPostgres],
  ['MariaDB', startMariadb],
  ['ClickHouse', startClickhouse],
] as const

describe.each(ENGINES)('after converting a %s', (kind, start) => {
  let engine: Engine
  const release = `${kind.toLowerCase()}-db`
  const convert = async (passwords: Readonly<Record<string, string>>): Promise<Converted> => {
    await cluster.install(release, passwords)
    return cluster.hookReport()
  }
  const storedFor = (username: string) => cluster.stored(`${release}.${username.toLowerCase()}`)

  const canSend = (password: string) => kind !== 'ClickHouse' || !hasControls(password)
  /** Lists the logins that wrongly fail or succeed. */
  const wrongLogins = async (username: string, password: string): Promise<readonly string[]> => {
    const same = kind === 'Postgres' ? PREPARED[username] : undefined
    const wrong: string[] = []
    for (const text of [password, ...near(password)].filter(canSend)) {
      const isIn = await engine.login(username, text)
      if (isIn !== (text === password || text === same))
        wrong.push(`${username}, ${JSON.stringify(text)}: ${isIn}`)
    }
    return wrong
  }

  beforeAll(async () => {
    engine = await start()
  })
  afterAll(() => engine?.stop())

  test('every old password still logs in, byte for byte, and similar passwords do not', async () => {
    expect(await convert(AWKWARD)).toMatchObject({ skips: [] })
    const wrong: string[] = []
    for (const [username, password] of Object.entries(AWKWARD)) {
      const stored = await storedFor(username)
      await engine.apply(username, stored)
      if (kind === 'ClickHouse' && hasControls(password)) expect(stored).toBe(sha256(password))
      wrong.push(...(await wrongLogins(username, password)))
    }
    expect(wrong).toEqual([])
  })

  test('a password that looks like a verifier is skipped only if it never worked', async () => {
    const verifiers: Readonly<Record<string, string>> = {
      md5: `md5${'0123456789abcdef'.repeat(2)}`,
      scram:
        'SCRAM-SHA-256$4096:W22ZaJ0SNY7soEsUEjb6gQ==$WG5d8oPm3OtcPnkdi4Uo7BkeZkBFzpcXkuLmtbsT4qY=:wfPLwcE6nTWhTAmQ7tl2KeoiWGPlZqQxSrmfPwDl2dU=',
      notQuite: 'md5-is-not-enough',
    }
    const { skips, accounts } = await convert(verifiers)
    const taken = kind === 'Postgres' ? ['md5', 'scram'] : []
    expect(skips.map(({ cause, message }) => [cause, message.split(':')[0]]).toSorted()).toEqual(
      taken.map((username) => ['PasswordLooksStored', `user "${username}"`]),
    )
    for (const { username } of accounts) {
      await engine.apply(username, await storedFor(username))
      expect(await engine.login(username, verifiers[username] ?? ''), username).toBe(true)
    }
    // This is how the old chart passed it to the engine.
    for (const username of taken) {
      await engine.apply(username, verifiers[username] ?? '')
      expect(await engine.login(username, verifiers[username] ?? ''), username).toBe(false)
    }
  })

  if (kind !== 'Postgres') return
  test('the same passwords log in as when PostgreSQL hashed the password itself', async () => {
    await convert(AWKWARD)
    for (const [username, password] of Object.entries(AWKWARD)) {
      for (const applied of [password, await storedFor(username)]) {
        await engine.apply(username, applied)
        const logins = [password, PREPARED[username] ?? `${password}x`].map((each) =>
          engine.login(username, each),
        )
        expect(await Promise.all(logins), username).toEqual([true, username in PREPARED])
      }
    }
  })
})
