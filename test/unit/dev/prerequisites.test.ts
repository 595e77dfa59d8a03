/** How the tests find programs on a contributor's machine, and what they report when one is missing. */
import { mkdir, mkdtemp, realpath, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { command } from '../../support/processes/command.ts'
import { ROOT } from '../../support/root.ts'

/** Each test waits for a new process, which starts slowly on a busy machine. */
const TIMEOUT_MS = 120_000

let machine: string

beforeEach(async () => {
  machine = await realpath(await mkdtemp(join(tmpdir(), 'mintonce-machine.')))
  for (const folder of ['bin', 'opt']) await mkdir(join(machine, folder))
})
afterEach(() => rm(machine, { recursive: true }))

/** Installs programs in `opt`, and links only the first one into the PATH, as some package managers do. */
async function install(version: string, first: string, ...others: readonly string[]): Promise<void> {
  for (const name of [first, ...others])
    await writeFile(join(machine, 'opt', name), `#!/bin/sh\necho '${version}'\n`, { mode: 0o755 })
  await symlink(join(machine, 'opt', first), join(machine, 'bin', first))
}

/** Evaluates an expression with a module of test/support as `module`, on a machine with an empty cache and no apt. */
function evaluate(file: string, expression: string) {
  const code = `const module = await import('./test/support/${file}'); console.log(await ${expression})`
  const env = { PATH: join(machine, 'bin'), KUBEBUILDER_ASSETS: '', MINTONCE_CACHE: join(machine, 'cache') }
  return command(process.execPath, ['--input-type=module', '--eval', code], { cwd: ROOT, env })
}

const installMysql = () => evaluate('databases/mysql.ts', "module.installMysql('8.4.2')")

test(
  'uses a server from the PATH that differs only in its patch release',
  async () => {
    await install('mysqld  Ver 8.4.7 for Linux on x86_64', 'mysqld', 'mysql', 'mysqldump')
    expect(await installMysql()).toMatchObject({ code: 0, stdout: `${join(machine, 'opt')}\n` })
  },
  TIMEOUT_MS,
)

test.each([
  ['has another version', 'mysqld  Ver 8.0.40 for Linux on x86_64', ['mysql', 'mysqldump']],
  ['lacks a client tool', 'mysqld  Ver 8.4.7 for Linux on x86_64', ['mysql']],
])(
  'asks for micromamba if the server on the PATH %s',
  async (_, version, tools) => {
    await install(version, 'mysqld', ...tools)
    const { code, stderr } = await installMysql()
    expect(code).toBe(1)
    expect(stderr).toMatch(/cannot install mysql-server=8\.4\.2.* micromamba is not on the PATH/)
  },
  TIMEOUT_MS,
)

test.each([
  {
    name: 'MariaDB',
    run: () => evaluate('databases/install-mariadb.ts', 'module.installMariadb()'),
    message: /^Error: MariaDB is not on the PATH.*brew install mariadb/m,
  },
  {
    name: 'etcd',
    run: () => evaluate('tools/programs.ts', "module.program('etcd')"),
    message: /^Error: cannot install etcd=.*brew install micromamba/m,
  },
  {
    name: 'a Debian package',
    run: () => evaluate('tools/debian.ts', "module.fromDebian(['lua5.1'])"),
    message: /^Error: .*"sudo apt-get install lua5\.1"/m,
  },
])(
  'explains how to install $name',
  async ({ run, message }) => {
    expect(await run()).toMatchObject({ code: 1, stderr: expect.stringMatching(message) })
  },
  TIMEOUT_MS,
)
