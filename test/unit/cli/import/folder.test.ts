/** Reading an import's folder after other programs and people have handled it, and updating its logins.yaml. */
import {
  cp,
  mkdir,
  mkdtemp,
  readdir,
  readFile,
  readlink,
  rename,
  rm,
  symlink,
  writeFile,
} from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { updateLoginsFile } from '../../../../cli/import/finish/logins-file.ts'
import { type StoredPlan, serializePlan } from '../../../../cli/import/stored-plan.ts'
import { readPlan } from '../../../../cli/import/verify/folder.ts'
import type { ApplicationState } from '../../../../cli/import/verify/state.ts'
import type { Anything } from '../../../support/kube.ts'
import { pathOf } from '../../../support/samples/stored-grants.ts'

async function folderWith(files: Readonly<Record<string, string | Uint8Array>>): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'import-'))
  onTestFinished(() => rm(folder, { recursive: true }))
  for (const [file, content] of Object.entries(files)) {
    await mkdir(dirname(join(folder, file)), { recursive: true })
    await writeFile(join(folder, file), content)
  }
  return folder
}

const withCrlf = (text: string) => text.replaceAll('\n', '\r\n')

const ENCODINGS = [
  ['LF', (text: string) => text],
  ['CRLF', withCrlf],
  ['a byte order mark', (text: string) => `\ufeff${text}`],
  ['UTF-16 and CRLF', (text: string) => Buffer.from(`\ufeff${withCrlf(text)}`, 'utf16le')],
] as const

describe('import.json', () => {
  const PLAN: StoredPlan = {
    accountSet: { namespace: 'db', name: 'shop' },
    applications: [
      {
        namespace: 'shop',
        login: 'web-login',
        entry: 'web',
        oldUsername: 'app',
        strategy: 'dual-password',
        workloads: ['deployment/web'],
        connections: [{ database: 'shop' }],
        intendedDifferences: [],
      },
    ],
    users: [
      {
        username: 'app',
        retirement: { by: 'rotation', username: 'app' },
        passwordSources: [{ namespace: 'shop', kind: 'Secret', name: 'db', key: 'url', isWholeValue: false }],
        outsideAddresses: ['192.0.2.1'],
      },
    ],
    helmRevisions: [],
  }
  const TEXT = serializePlan(PLAN)
  const read = async (content: string | Uint8Array) => readPlan(await folderWith({ 'import.json': content }))
  function edited(edit: (plan: Anything) => unknown): string {
    const plan = JSON.parse(TEXT)
    edit(plan)
    return JSON.stringify(plan)
  }

  test.each(ENCODINGS)('is read with %s', async (_, encode) => {
    expect(await read(encode(TEXT))).toMatchObject(PLAN)
  })

  test('of a newer version is not used', async () => {
    await expect(read('{"formatVersion": 2}')).rejects.toThrow('written by a newer version of mintonce')
  })

  test.each([
    ['is empty', '', 'it is not JSON'],
    ['is cut off', TEXT.slice(0, 200), 'it is not JSON'],
    ['has a merge conflict', `<<<<<<< HEAD\n${TEXT}`, 'it is not JSON'],
    ['has only a version', '{"formatVersion": 1}', 'applications is not valid'],
    ['lacks a list', edited(({ users }) => delete users[0].outsideAddresses), 'users[0].outsideAddresses'],
    [
      'has text in place of a list',
      edited(({ applications }) => (applications[0].workloads = 'deployment/web')),
      'applications[0].workloads',
    ],
    ['has an unknown strategy', TEXT.replace('dual-password', 'dual'), 'applications[0]'],
    ['has a path as a name', TEXT.replace('web-login', '../web'), 'applications[0]'],
    ['would lock a kept user', TEXT.replace('rotation', 'lock'), 'users[0]'],
    ['would rotate no user', TEXT.replace('dual-password', 'replace'), 'users[0]'],
  ])('is rejected if it %s', async (_, text, damage) => {
    await expect(read(text)).rejects.toThrow(`import.json is damaged: ${damage}`)
  })

  test('is not derived for a folder that has lost it', async () => {
    const folder = await folderWith({
      'accountset.yaml': '',
      'README.md': '`mintonce import` wrote this folder.',
    })
    await expect(readPlan(folder)).rejects.toThrow("import.json does not exist: restore the folder's files")
    await expect(readPlan(join(folder, 'other'))).rejects.toThrow('give the folder that')
  })
})

describe('a folder of version 0.5.0', () => {
  async function copyWith(edit: (text: string, file: string) => string | Uint8Array): Promise<string> {
    const folder = await folderWith({})
    await cp(pathOf('blog'), folder, { recursive: true })
    for (const file of await readdir(folder, { recursive: true })) {
      const path = join(folder, file)
      if (file !== 'patches') await writeFile(path, edit(await readFile(path, 'utf8'), file))
    }
    return folder
  }
  const PLAN = {
    accountSet: { namespace: 'blog', name: 'blog' },
    applications: [
      {
        login: 'editor-login',
        oldUsername: 'dba',
        strategy: 'alternate',
        workloads: ['deployment/editor'],
        connections: [{ database: 'blog' }],
        intendedDifferences: ['admin-powers', 'query-cancellation'],
      },
      {
        login: 'feed-login',
        oldUsername: 'blog_feed',
        workloads: ['deployment/feed'],
        intendedDifferences: ['query-cancellation'],
      },
    ],
    users: [
      { username: 'dba', retirement: undefined },
      { username: 'blog_feed', retirement: { by: 'revoke', entry: 'old-blog-feed' } },
    ],
  }

  test.each(ENCODINGS)('is read with %s', async (_, encode) => {
    expect(await readPlan(await copyWith(encode))).toMatchObject(PLAN)
  })

  test('is read without its comments, and without its patches', async () => {
    expect(await readPlan(await copyWith((text) => text.replace(/^ +#.*\n/gm, '')))).toMatchObject(PLAN)
    const folder = await copyWith((text) => text)
    await rm(join(folder, 'patches'), { recursive: true })
    expect(await readPlan(folder)).toMatchObject(PLAN)
  })

  test('does not include entries that were added later', async () => {
    const added =
      '    - { name: report, adopt: true }\n    - { name: api, access: read, deliverTo: blog/api }\n'
    const folder = await copyWith((text) => text.replace('  accounts:\n', `$&${added}`))
    expect(await readPlan(folder)).toMatchObject(PLAN)
  })

  test.each([
    ['role: blog_feed', 'role: readers', 'which user the entry editor replaces'],
    ['owners: [blog_owner]', 'owners: [blog_feed]', 'which entry replaces dba'],
    ['adopt: true', 'access: read', 'the entry for blog.old-blog-feed'],
    [
      'deliverTo: blog/feed-login',
      'deliverTo: blog/other',
      'which entry belongs to the Login blog/feed-login',
    ],
    ['kind: AccountSet', 'kind: Other', 'exactly one AccountSet'],
  ])('is not guessed at if "%s" becomes "%s"', async (before, after, what) => {
    const reading = readPlan(await copyWith((text) => text.replace(before, after)))
    await expect(reading).rejects.toThrow(`was written by mintonce 0.5.0, and does not show ${what}`)
  })
})

describe('logins.yaml', () => {
  const stateOf = (strategy: string, ...names: readonly string[]) =>
    ({
      namespace: 'shop',
      login: 'web-login',
      strategy,
      accounts: names.map((credential) => ({ credential })),
    }) as unknown as ApplicationState
  const DUAL = stateOf('dual-password', 'shop.web-a', 'shop.web-b')
  const KEPT = stateOf('keep', 'shop.web')
  const loginWith = (credentials: string, name = 'web-login') =>
    `kind: Login\nmetadata: { name: ${name}, namespace: shop }\nspec:\n${credentials}\n  restart: true # mine\n`
  const OTHER = loginWith('  credentials: { names: [other] }', 'other')
  const NOTE = '  # Until "import finish": do not list shop.web-a. It holds the current password.\n'
  const WAITING = loginWith(`${NOTE}  credentials: { names: [shop.web-b] }`)
  const FINISHED = loginWith('  credentials: { names: [shop.web-a, shop.web-b] }')

  /** Returns the new text. A second update must change nothing. */
  async function update(application: ApplicationState, files: Parameters<typeof folderWith>[0]) {
    const folder = await folderWith(files)
    expect(await updateLoginsFile(folder, application)).toBe(true)
    expect(await updateLoginsFile(folder, application)).toBe(false)
    return readFile(join(folder, 'logins.yaml'), 'utf8')
  }

  describe.each(ENCODINGS)('with %s', (name, encode) => {
    const withLineEnds = (text: string) => (name.includes('CRLF') ? withCrlf(text) : text)

    test('gets the second Credential, and keeps everything else', async () => {
      const text = await update(DUAL, { 'logins.yaml': encode(`${OTHER}---\n${WAITING}`) })
      expect(text).toBe(withLineEnds(`${OTHER}---\n${FINISHED}`))
    })

    test('gets the Login of a kept PostgreSQL user', async () => {
      const login = loginWith('  credentials: { names: [shop.web] }')
      const text = await update(KEPT, {
        'logins.yaml': encode(
          `# Until "import finish": the Login web-login is elsewhere.\n${OTHER.trimEnd()}`,
        ),
        'last-step/logins.yaml': encode(`${login}---\n${OTHER}`),
      })
      expect(text).toBe(withLineEnds(`${OTHER}---\n${login}`))
    })
  })

  test('may have a block list', async () => {
    const text = await update(DUAL, {
      'logins.yaml': loginWith('  credentials:\n    names:\n    - shop.web-b'),
    })
    expect(text).toBe(loginWith('  credentials:\n    names:\n      [shop.web-a, shop.web-b]'))
  })

  test('stays a symbolic link', async () => {
    const folder = await folderWith({ 'logins.yaml': WAITING })
    await rename(join(folder, 'logins.yaml'), join(folder, 'real.yaml'))
    await symlink('real.yaml', join(folder, 'logins.yaml'))
    await updateLoginsFile(folder, DUAL)
    expect(await readlink(join(folder, 'logins.yaml'))).toBe('real.yaml')
    expect(await readFile(join(folder, 'real.yaml'), 'utf8')).toBe(FINISHED)
  })

  test.each([
    ['is not valid YAML', WAITING.replace(']', ''), 'logins.yaml is not valid YAML: line'],
    ['has lost the Login', OTHER, 'logins.yaml has no Login shop/web-login'],
    [
      'takes the names from an alias',
      loginWith('  x: &names [shop.web-b]\n  credentials: { names: *names }'),
      'Write spec.credentials.names of the Login shop/web-login as a plain list',
    ],
  ])('is unchanged if it %s', async (_, text, message) => {
    const folder = await folderWith({ 'logins.yaml': text, 'last-step/logins.yaml': FINISHED })
    await expect(updateLoginsFile(folder, DUAL)).rejects.toThrow(message)
    expect(await readFile(join(folder, 'logins.yaml'), 'utf8')).toBe(text)
  })
})
