/** The screen, the folder and the messages of `import`. */
import { execFileSync } from 'node:child_process'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { parseCommandLine } from '../../../../cli/command-line.ts'
import { quoteName } from '../../../../cli/import/postgresql/quote.ts'
import { seeded } from '../../../support/fuzz/http.ts'
import { deployment, toEnv } from '../../../support/in-memory/import-world.ts'
import { codeOf } from '../../../support/pages/code.ts'
import { check } from '../../../support/processes/check.ts'
import { HOST, importWith, LOGIN, loggedInAs, PASSWORD, postgresql, role } from './findings.ts'
import { mysql } from './mysql-catalog.ts'

const FOUND = postgresql([role('app')], ['app'], {
  contents: ['app owns 10 tables, 10 sequences and 1 schema'],
  sessions: [{ username: 'app', database: 'shop', address: '10.244.0.7', count: 1 }],
})
const WEB = deployment('shop/web', {
  env: toEnv({ DATABASE_URL: `postgres://app:${PASSWORD}@${HOST}/shop` }),
})

test("the guide shows the output and the files, and the folder's README has the same steps", async () => {
  const { stdout, files, steps, folder } = await importWith(FOUND, WEB, ['--tls-mode=disable'])
  // The temporary folder's longer path moves the line breaks.
  const wordsOf = (text: string) => text.trim().split(/\s+/)
  expect(wordsOf(stdout)).toEqual(wordsOf(codeOf('#existing-output')))
  expect(files['accountset.yaml']?.trim()).toBe(codeOf('#existing-accountset').trim())
  const blocks = [
    ...(/## Steps.*?\n## /s.exec(files['README.md'] ?? '')?.[0] ?? '')
      .replaceAll(folder, 'shop')
      .matchAll(/```sh\n(.*?)\n```/gs),
  ]
  expect(blocks.map(([, text]) => text)).toEqual(steps.map(({ lines }) => lines.join('\n')))
})

test("the guide's command is valid", () => {
  const words = codeOf('#existing-import').replace('\\\n', '').trim().split(/\s+/).slice(1)
  expect(parseCommandLine(words)).toMatchObject({
    is: 'import',
    output: 'shop',
    server: { tls: { mode: 'disable' } },
  })
})

test('each flag sets the corresponding field', async () => {
  const flags = `--admin-secret-keys=password=postgres-password --admin-user=postgres --port=5432 --admin-database=admin
    --additional-databases=a --additional-databases=b --client-host=pooler --replicas=ro --cluster-name=east
    --allow-open-sessions --tls-mode=require --client-tls-mode=verify-ca --client-tls-ca-secret=ca --name=other`
  const { read } = await importWith(FOUND, [], flags.split(/\s+/))
  const [{ metadata, spec }] = read('accountset.yaml') as [{ metadata: object; spec: { server: object } }]
  expect(metadata).toEqual({ name: 'other', namespace: 'db' })
  expect(spec.server).toEqual({
    ...{
      engine: 'postgresql',
      adminSecret: 'shop-postgresql',
      host: 'shop-postgresql',
      database: 'shop',
      port: 5432,
    },
    ...{
      adminSecretKeys: { password: 'postgres-password' },
      adminUser: 'postgres',
      adminDatabase: 'admin',
      owners: ['app'],
    },
    ...{
      additionalDatabases: ['a', 'b'],
      clientHost: 'pooler',
      replicas: ['ro'],
      clusterName: 'east',
      allowOpenSessions: true,
    },
    ...{ tls: { mode: 'require' }, clientTLS: { mode: 'verify-ca', caSecret: 'ca' } },
  })
})

test.each([
  ['--admin-secret=nope', 1, 'the namespace db has no Secret "nope": correct --admin-secret or --namespace'],
  ['--host=nope', 1, 'the namespace db has no Service "nope": correct --host or --namespace'],
  ['--host=db:5432', 2, '--host: must be a hostname or an IP address. The port belongs in --port'],
  ['--admin-secret-keys=password=nope', 1, 'has no key nope: correct --admin-secret-keys password=KEY'],
  ['--tls-mode=verify-ca', 1, "--tls-mode is verify-ca, which needs the server's CA: set --tls-ca-secret,"],
  ['--admin-user=other', 1, 'has no password: add the key password, name another key in --admin-secret-keys'],
  ['--database=template1', 1, "is one of the server's own databases"],
  ['--database=a\nb', 2, 'must not contain control characters'],
])('%j exits with %i and prints the remedy', async (flag, code, message) => {
  expect(await importWith(FOUND, [], [flag])).toMatchObject({
    code,
    stderr: expect.stringContaining(message),
    stdout: '',
  })
})

test('it writes nothing if one of its files exists', async () => {
  const { folder, files } = await importWith(FOUND, WEB)
  await rm(join(folder, 'accountset.yaml'))
  const { 'accountset.yaml': _, ...left } = files
  const again = await importWith(FOUND, loggedInAs('app'), [], { folder })
  expect([again.code, again.files]).toEqual([1, left])
  expect(again.stderr).toContain('logins.yaml exists, so nothing was written')
})

test('a second run reports what is still unmanaged, and never replaces an AccountSet', async () => {
  const server = { adminSecret: 'shop-postgresql', host: 'shop-postgresql', database: 'shop' }
  const status = { users: [{ credential: 'main.old-app', username: 'app', hasOtherPassword: true }] }
  const set = { kind: 'AccountSet', metadata: { namespace: 'db', name: 'main' }, spec: { server }, status }
  const found = postgresql([role('app'), role('reports')], ['app'])
  const users = found.users.map((user) => ({
    ...user,
    managedBy: user.name === 'app' ? 'db/main' : undefined,
  }))
  const { text, files } = await importWith({ ...found, users }, [set, ...loggedInAs('reports')])
  expect(files).toEqual({})
  expect(text).toContain(
    'Still unmanaged - app still has its old password, as the Credential main.old-app. "import finish" revokes it. - No AccountSet manages postgres and reports. - shop/deployment/web still logs in as reports.',
  )
  const other = await importWith(found, [set], ['--name=main', '--database=other'])
  expect(other.stderr).toContain('the AccountSet db/main exists, and is for another database')
})

const PIECES = [
  ...'\'"`\\$#:{}[]&*!|>%@ ,;-ü\u2028\u202e\u0085',
  '$$',
  '$(false)',
  'yes',
  '010',
  '\n',
  '\u001b[2J',
  '```',
  '😀',
]

const forKubelet = (value: string) => value.split('$').join('$$')

test('unusual names are escaped in YAML, shell commands and terminal output', async () => {
  const random = seeded(Number(process.env.MINTONCE_FUZZ_SEED ?? 1))
  const odd = (pieces: readonly string[]) =>
    Array.from({ length: 4 }, () => pieces[Math.floor(random() * pieces.length)]).join('')
  const printable = PIECES.filter((piece) => !/[\p{C}\p{Zl}]/u.test(piece))
  // `import` stops at an owner whose name has a control character.
  const forRoles = PIECES.filter((piece) => !/\p{Cc}/u.test(piece))
  for (let round = 0; round < 12; round++) {
    const [user, owner, database] = [`u${odd(printable)}u`, odd(forRoles), odd(printable)]
    const roles = [role(user), role(owner, { adminMaySet: false })]
    const found = [
      postgresql(roles, [owner, user], { admin: { ...LOGIN, needsAdmin: true }, allDatabases: [database] }),
      postgresql(roles, ['postgres', owner], {
        allDatabases: [database],
        sessions: [{ username: 'postgres', database, address: '10.244.0.7', count: 1 }],
      }),
      mysql({ name: user }),
    ][round % 3] as ReturnType<typeof mysql>
    const isHandover = round % 3 === 1
    const { stdout, files, spec, steps } = await importWith(
      found,
      loggedInAs(isHandover ? 'postgres' : forKubelet(user), 'shop/web', forKubelet(database)),
      [`--database=${database}`],
    )

    expect([stdout, ...Object.values(files)].join().replaceAll('\n', '')).not.toMatch(/[\p{Cc}\u2028\u202e]/u)
    expect(spec.server.database).toBe(database)
    expect(await check([files['accountset.yaml'] ?? '', files['logins.yaml'] ?? ''])).toMatchObject({
      code: 0,
    })
    if (isHandover) {
      const line = steps.flatMap(({ lines }) => lines).find((each) => each.startsWith('sh '))
      expect(execFileSync('sh', ['-c', `sh() { printf %s "$2"; }; ${line}`], { encoding: 'utf8' })).toBe(
        database,
      )
    } else expect(spec.accounts.at(-1).username).toBe(user)
    if (round % 3 === 0)
      expect([spec.server.owners[0], steps[0]?.lines[1]]).toEqual([
        owner,
        expect.stringContaining(quoteName(owner)),
      ])
  }
})
