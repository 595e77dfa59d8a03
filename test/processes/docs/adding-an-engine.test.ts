import { hash } from 'node:crypto'
import { cp, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import { matches } from '../../../cli/conversion/matches.ts'
import { sourceKinds } from '../../../src/definitions/sources/index.ts'
import { formats } from '../../../src/formats/index.ts'
import { exampleDefinitions } from '../../support/backends/manifests.ts'
import { codeOf } from '../../support/pages/code.ts'
import { readPage } from '../../support/pages/page.ts'
import { answersTo, runCommand } from '../../support/processes/cli.ts'
import { startProgram } from '../../support/processes/program.ts'
import { ROOT } from '../../support/root.ts'
import { SOURCE_FOLDERS } from '../../support/tools/build-files.ts'

let folder: string
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'mintonce-page-'))
})
afterAll(() => rm(folder, { recursive: true }))

describe('definitions', async () => {
  const page = await readPage('docs/mint-service/declaring-accounts.md')
  const definition = codeOf('#definitions-definition')

  test('the check accepts the definition and the release', async () => {
    await writeFile(join(folder, 'postgres.yaml'), definition)
    await writeFile(join(folder, 'orders.yaml'), codeOf('#definitions-release'))
    const [, ...words] = codeOf('#definitions-check').trim().split(' ')
    const { code, stdout, stderr } = await runCommand(
      words.map((word) => (word.endsWith('.yaml') ? join(folder, word) : word)),
    )
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
    expect(stdout).toContain('ApplicationDefinition "postgres": ok: Postgres, format scram-sha-256')
    expect(stdout).toMatch(
      /^postgres-orders\.web +web +tenant\npostgres-orders\.reporting +reporting +tenant$/m,
    )
    expect(stdout).toMatch(/^- +postgres +platform$/m)
  })

  test('the table names every source', () => {
    for (const kind of sourceKinds.keys()) expect(page.text, kind).toContain(`| \`{kind: ${kind}, `)
  })

  test('the definition is the one that PostgreSQL is tested with', () => {
    const [tested] = exampleDefinitions().map((each) => Reflect.get(each, 'spec'))
    const { format, ...rest } = parse(definition).spec.credentials
    expect({ format: { kind: 'BuiltIn', ...format }, ...rest }).toEqual(tested.credentials)
  })
})

/** Adds each line with a `+` below the line that the diff shows above it. */
async function applyDiff(diff: string): Promise<void> {
  for (const part of diff.split(/^--- /m).slice(1)) {
    const file = join(folder, part.split('\n', 1).join(''))
    let text = await readFile(file, 'utf8')
    for (const [, above, added] of part.matchAll(/^ (.*)\n\+(.*)$/gm)) {
      expect(text).toContain(`\n${above}\n`)
      text = text.replace(`\n${above}\n`, `\n${above}\n${added}\n`)
    }
    await writeFile(file, text)
  }
}

test('the steps of docs/contributing/adding-an-engine.md add a format that mints', async () => {
  const { text } = await readPage('docs/contributing/adding-an-engine.md')
  expect(formats.has('double-sha1')).toBe(false)
  for (const name of [...SOURCE_FOLDERS, 'deploy', 'dev', 'package.json'])
    await cp(join(ROOT, name), join(folder, name), { recursive: true })
  await symlink(join(ROOT, 'node_modules'), join(folder, 'node_modules'))
  const source = join(folder, /`(src\/\S*double-sha1\.ts)`/.exec(text)?.[1] ?? '')
  await writeFile(source, codeOf('#new-format-format'))
  await applyDiff(codeOf('#new-format-register'))
  await writeFile(join(folder, 'account.yaml'), codeOf('#new-format-account'))

  const { found, stop } = await startProgram(['sh', '-c', `exec ${codeOf('#new-format-serve')}`], {
    cwd: folder,
    env: { PATH: process.env.PATH ?? '', PORT: '0' },
    ready: /served on (http:\S+)\. .*\/revoke\n/s,
  })
  onTestFinished(async () => void (await stop('SIGTERM')))
  const mint = codeOf('#new-format-mint').replace('http://127.0.0.1:8080', found[1] ?? '')
  const [{ status }] = await answersTo(mint)
  expect(status).toMatchObject({ username: 'etl', password: expect.stringMatching(/^\w{32}$/) })

  const { doubleSha1 } = await import(source)
  const verifier = hash('sha1', hash('sha1', status.password, 'buffer'))
  expect(await doubleSha1.derive(status)).toBe(verifier)
  expect(await matches(doubleSha1, verifier, status)).toBe(true)
})
