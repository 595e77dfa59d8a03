/** test/control-plane/tools-postgresql.test.ts and tools-mysql.test.ts run the real tools. */
import { expect, test } from 'vitest'
import { isOwnHost } from '../../../../cli/kubectl/named-hosts.ts'
import { findNamedHosts } from '../../../../cli/kubectl/programs.ts'

/** An underscore between two spaces joins words into one argument. */
const hostsOf = (line: string) =>
  findNamedHosts(line.split(/(?<! _) (?!_ )/).map((arg) => arg.replaceAll(' _ ', ' ')))

test.each([
  'psql -h db',
  'redis-cli -h db flushall',
  'valkey-benchmark -n 1 -h db',
  'clickhouse-client --host=db',
  'clickhouse client --host db',
  'psql -hdb app',
  'psql app -Xqh db',
  'psql -Athdb',
  'psql --host db',
  'psql --host=db',
  'psql --ho db',
  'psql -c SELECT --csv -h db',
  '/usr/lib/postgresql/18/bin/pg_restore --clean -ch db -d app a.dump',
  'pg_restore --h=db',
  'pg_restore --schema-only -h db',
  'pg_dump-16 -Fc -h db',
  'pg_dumpall -t -h db',
  'pg_basebackup -P -h db',
  'pgbench -d -h db',
  'pgbench --log -h db',
  'createuser -d -h db jane',
  'dropdb -f -h db app',
  'psql host=db',
  'psql -- host=db',
  "psql dbname=app _ host _ = _ 'db'",
  'psql hostaddr=db',
  'psql service=db',
  'psql postgresql://db',
  'psql postgres://me:secret@db:5432/app?sslmode=require',
  'psql postgresql:///app?host=db',
  'pg_dump postgresql://db/app',
  'pg_restore -d postgresql://db/app a.dump',
  'pg_restore -cdhost=db a.dump',
  'pg_restore --db host=db a.dump',
  'pgbench -d host=db',
  'createdb --maintenance-db=postgresql://db app',
  'mysql -h db',
  'mariadb -Nhdb',
  'mariadb --hos=db',
  'mysql --loose-host=db',
  'mysql -p -h db',
  'mysql -S db',
  'mysql --socket=db',
  'mysql --login_path=db',
  'mysqldump -e -h db app',
  'mariadb-check -c -h db app',
  'mysql_upgrade --host db',
])('%s names a server', (line) => {
  expect(hostsOf(line)).toEqual(['db'])
})

test.each([
  'psql -h a,::1',
  'psql -h a -h ::1',
  'psql host=a,::1',
  'psql postgresql://a:1,[::1]:2/app',
  'psql -h a hostaddr=::1',
])('%s names two', (line) => {
  expect(hostsOf(line)).toEqual(['a', '::1'])
})

test.each([
  'psql --help',
  'psql -H --html history',
  'psql -c -h',
  'psql -Atc -h',
  'psql -Uhugo -dshop',
  'psql --user -hugo',
  'psql -F -h -o -h.txt',
  'psql --comm SELECT _ 1 _ WHERE _ host=1',
  'psql -v host=db --set host=db --variable=host=db',
  'psql -- -h',
  'psql -p 15432 app',
  'psql dbname=host',
  "psql application_name='a _ host=db'",
  'psql postgresql:///app',
  'psql postgresql://me@/app?application_name=host',
  'pg_dump -t -history --file -h.dump',
  'pg_restore host=db.dump',
  'pgbench -D host=db',
  'createdb app host=db',
  'mysql -e -h',
  'mysql --execute -h',
  'mysql -phello -uhugo -Dshop',
  'mysql -Nphello',
  'mysql --html --help --table',
  'mysqldump -w -h --result-file -h.sql app',
  // With its own option file, the tool does not get the tunnel's port.
  'mysqladmin --no-defaults -h db ping',
  'df -h',
  'redis-cli -h',
  'clickhouse-client --history_file=db',
  'constructor -h db',
])('%s names none', (line) => {
  expect(hostsOf(line)).toEqual([])
})

test.each([
  ['orders.db.svc', true],
  ['Orders.db.svc.cluster.local', true],
  ['orders-rw.db.svc', true],
  ['orders.staging.svc', false],
  ['orders.db.svc.example.org', false],
  ['/var/run/postgresql', false],
])("whether %s is the account's own host: %s", (host, expected) => {
  const tunnel = { service: 'orders-rw', port: 5432, address: 'postgresql://orders-rw.db.svc/app' }
  expect(isOwnHost(host, { address: 'postgresql://orders.db.svc/app', tunnel })).toBe(expected)
})

test("the address of an application's sidecar does not excuse localhost", () => {
  expect(isOwnHost('localhost', { address: 'postgresql://localhost/app' })).toBe(false)
})
