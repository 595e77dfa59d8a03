import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { prepareProgram } from '../../../../cli/kubectl/programs.ts'
import { temporaryFolder } from '../../../support/network/loopback.ts'

// test/engines/kubectl-clients.test.ts runs the real clients.

const LOGIN = { username: 'web', password: 'hunter2', at: { host: '127.0.0.1', port: 7 } }

async function prepared(line: string) {
  const [name = '', ...args] = line.split(' ')
  const path = join(await temporaryFolder(), name)
  await writeFile(path, '', { mode: 0o755 })
  return prepareProgram([path, ...args], 'DB_')(LOGIN)
}

test.each([
  ['mariadb-admin drop shop', '--defaults-file=/dev/fd/3 drop shop'],
  ['mariadb-import shop a.txt', '--defaults-file=/dev/fd/3 shop a.txt'],
  ['mariadbcheck shop', '--defaults-file=/dev/fd/3 shop'],
  ['mysql_upgrade', '--defaults-file=/dev/fd/3'],
  ['clickhouse-client -q 1', '--config-file=/dev/fd/3 -q 1'],
  ['clickhouse client -q 1', 'client --config-file=/dev/fd/3 -q 1'],
  ['valkey-benchmark -n 1', '-h 127.0.0.1 -p 7 -n 1'],
])('%s gets %s', async (line, args) => {
  expect((await prepared(line)).args.join(' ')).toBe(args)
})

test.each([
  ...['admin', 'analyze', 'binlog', 'check', 'dump', 'import', 'optimize', 'repair', 'show', 'slap'].flatMap(
    (tool) => [`mariadb-${tool}`, `mysql${tool}`],
  ),
  'mariadb-upgrade',
  'mysqlpump',
])('%s is the real name of a tool', async (name) => {
  expect((await prepared(name)).args).toEqual(['--defaults-file=/dev/fd/3'])
})

test.each([
  'pg_dump app',
  'mysqldumpslow a.log',
  'mariadb-backup.sh now',
  'mysql-dump shop',
  'mysql_import a.txt',
  'mysql-upgrade',
  'mariadb_check shop',
  'mariadbdump shop',
  'mariadb-admin --no-defaults ping',
  'mysqlcheck --defaults-file=mine.cnf shop',
  'mariadb-import --defaults-extra-file=mine.cnf shop a.txt',
  'clickhouse local',
  'clickhouse-client clickhouse://db/events',
  'clickhouse-client --config-file=mine.xml',
  'clickhouse client -C mine.xml',
])('%s keeps its arguments, and gets the variables', async (line) => {
  expect(await prepared(line)).toMatchObject({
    args: line.split(' ').slice(1),
    env: { DB_PASSWORD: 'hunter2', PGPORT: '7' },
    files: [],
  })
})

test.each(['mariadb', 'mariadb-dump', 'mysql', 'mysqldump'])(
  '%s rejects another option file',
  async (name) => {
    await expect(prepared(`${name} --defaults-file=mine.cnf`)).rejects.toThrow('would hide the credentials')
  },
)
