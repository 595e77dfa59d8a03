import { hash } from 'node:crypto'
import { cp, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { openExample } from '../../../src/cli/local-server/example.ts'
import { readConfig } from '../../../src/config/config.ts'
import { sourceKinds } from '../../../src/definitions/sources/index.ts'
import { formats } from '../../../src/formats/index.ts'
import { sendOver } from '../../../src/k8s/send.ts'
import { createDeps } from '../../../src/node/command-services.ts'
import { TENANT } from '../../../src/sandbox/example.ts'
import { exampleDefinitions } from '../../support/backends/manifests.ts'
import { adminOf, decode } from '../../support/kube.ts'
import { codeOf } from '../../support/pages/code.ts'
import { readPage } from '../../support/pages/page.ts'
import { runCommand } from '../../support/processes/cli.ts'
import { ROOT } from '../../support/root.ts'

let folder: string
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'mintonce-page-'))
})
afterAll(() => rm(folder, { recursive: true }))

describe('definitions', async () => {
  const page = await readPage('docs/platform/declaring-accounts.md')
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

/** The changed copy of the server, with the sandbox in place of the reader's cluster. */
async function mintInSandbox(manifest: string, name: string) {
  const { createApp } = await import(join(folder, 'src/app.ts'))
  const { servicesFor } = await import(join(folder, 'src/node/command-services.ts'))
  const config = await readConfig({})
  const rolesFolder = pathToFileURL(join(ROOT, 'deploy/base/rbac/'))
  const sandbox = await openExample({ deps: createDeps(config), rolesFolder, audiences: config.audiences })
  const [admin, secrets] = [adminOf(sandbox.admin), `/api/v1/namespaces/${TENANT}/secrets`]
  await admin.create(secrets, parse(manifest))
  const answer = await createApp(servicesFor(config, sendOver(sandbox.kube))).request(
    `/apis/${config.group}/v1alpha1/namespaces/${TENANT}/credentials/${name}/mint`,
    { method: 'POST', headers: { Authorization: 'Bearer tenant-admin' } },
  )
  expect(answer.status).toBe(201)
  const { data } = await admin.get(`${secrets}/${name}.account`)
  return { password: (await answer.json()).status.password, stored: decode(data.password) }
}

test('the steps of docs/contributing/adding-an-engine.md add a format that mints', async () => {
  const { text } = await readPage('docs/contributing/adding-an-engine.md')
  expect(formats.has('double-sha1')).toBe(false)
  for (const name of ['src', 'deploy', 'package.json'])
    await cp(join(ROOT, name), join(folder, name), { recursive: true })
  await symlink(join(ROOT, 'node_modules'), join(folder, 'node_modules'))
  const named = (pattern: RegExp) => pattern.exec(text)?.[1] ?? ''
  const account = join(folder, named(/^kubectl apply -f (.*)$/m))
  await writeFile(join(folder, named(/`(src\/\S*double-sha1\.ts)`/)), codeOf('#new-format-format'))
  await applyDiff(codeOf('#new-format-register'))
  await writeFile(account, codeOf('#new-format-account'))

  const checked = await runCommand(['check', account], { entry: join(folder, 'src/cli.ts') })
  expect(checked).toMatchObject({ code: 0, stderr: '' })

  const { password, stored } = await mintInSandbox(
    codeOf('#new-format-account'),
    named(/^kubectl mint (.*)$/m),
  )
  expect(password).toMatch(/^\w{32}$/)
  expect(stored).toBe(hash('sha1', hash('sha1', password, 'buffer')))
})
