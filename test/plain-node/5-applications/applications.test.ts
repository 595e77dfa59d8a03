/** Real applications on empty servers: WordPress on the example for MariaDB, and Django on the one for CloudNativePG. */
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { Anything } from '../../support/kube.ts'
import { get, kubectl, patch, retry } from '../../support/node/cluster.ts'
import { open } from '../../support/node/install.ts'
import { removeExamples } from '../../support/node/logins.ts'
import { succeed } from '../../support/processes/command.ts'
import { sized } from '../../support/soak.ts'
import { unpackedFromDebian } from '../../support/tools/debian.ts'
import { request, underLoad, urlOf } from '../load.ts'
import { query } from '../session.ts'
import { standbyIsReady, withCloudNativePg, withOperator } from '../states.ts'
import { installWordPress, TITLE } from '../wordpress.ts'

/** An odd number, so that the second account is active at the end. */
const ROTATIONS = sized({ usual: 1, soak: 5 })
const ROTATIONS_TIMEOUT_MS = ROTATIONS * 400_000

const passwords: string[] = []

async function passwordIn(secret: string): Promise<string> {
  const password = atob((await get(secret)).data.password)
  passwords.push(password)
  return password
}

async function mint(credential: string): Promise<string> {
  const password = (await kubectl(`mint -n db ${credential} --wait -o password`)).trim()
  passwords.push(password)
  return password
}

const loginIsReady = (name: string) =>
  kubectl(`-n shop wait --for=condition=Ready --timeout=5m login/${name}`)

/** Rotates a Login. Returns the password that the last rotation has replaced. */
async function rotate(name: string): Promise<string> {
  let replaced = ''
  for (let request = 1; request <= ROTATIONS; request += 1) {
    replaced = await passwordIn(`-n shop secret ${name}`)
    await patch(`-n shop login ${name}`, { spec: { rotation: { request } } })
    await loginIsReady(name)
  }
  return replaced
}

/** A Service leads to a pod a moment after the pod is ready. */
async function whenServed(name: string, path: string): Promise<string> {
  await kubectl(`-n shop rollout status deployment/${name} --timeout=5m`)
  await loginIsReady(name)
  const url = await urlOf(`-n shop service ${name}`)
  await retry(async () => expect(await request(`${url}${path}`)).toMatchObject({ status: 200 }))
  return url
}

const expectNoWarnings = (accountSet: string) =>
  retry(async () => {
    const { status } = await get(`-n db accountset ${accountSet}`)
    expect(status.users).toMatchObject(Array(3).fill({ state: 'Applied' }))
    expect(status.users.flatMap(({ warnings = [] }: Anything) => warnings)).toEqual([])
  })

/** Runs a client in a server's pod. Returns what it prints, or the error. */
const runClient = (line: string, sql: string) =>
  kubectl(`-n db exec ${line}`, sql).then((text) => text.trim(), String)

beforeAll(async () => {
  await removeExamples()
  await Promise.all([withOperator(), withCloudNativePg()])
  const page = await open('examples/wordpress/README.md')
  await page.run('#wordpress-start').finally(page.remove)
  // This server starts while WordPress's tests run.
  await kubectl('apply -f examples/account-sets/cloudnative-pg-18.yaml')
})
afterAll(removeExamples)

describe('WordPress on MariaDB, with a fixed username', () => {
  const SECRET = '-n shop secret blog'
  let site: string

  const mariadb = (user: string, password: string, sql = 'select 1') =>
    runClient(`blog-0 -- mariadb -h blog.db.svc -u ${user} -p${password} wordpress -Ne`, sql)
  const asWordPress = async (sql: string) => mariadb('wordpress', await passwordIn(SECRET), sql)
  const refusals = async () =>
    (await kubectl('-n db logs blog-0')).match(/.*Access denied for user 'wordpress'.*/g) ?? []

  test('comes up from one apply, and its installer creates the tables', async () => {
    site = await whenServed('blog', '/wp-admin/install.php')
    await installWordPress(site)
    // The readiness probe fails while only some of the tables exist.
    await whenServed('blog', '/')
    await expectNoWarnings('blog')
  })

  test('a person reads its posts, but cannot change them or read a verifier', async () => {
    const password = await mint('blog.jane')
    const asJane = (sql: string) => mariadb('jane', password, sql)
    expect(await asJane('select post_title from wp_posts where id = 1')).toBe('Hello world!')
    expect(await asJane('delete from wp_posts')).toContain('DELETE command denied')
    expect(await asJane('select * from mysql.global_priv')).toContain('SELECT command denied')
  })

  test('it creates a view and a routine', async () => {
    expect(await asWordPress('create view titles as select post_title from wp_posts')).toBe('')
    expect(await asWordPress('create procedure count_posts() select count(*) from wp_posts')).toBe('')
  })

  test('no request fails while it rotates', { timeout: ROTATIONS_TIMEOUT_MS }, async () => {
    let replaced = ''
    const answers = await underLoad(site, async () => {
      replaced = await rotate('blog')
    })
    expect(answers.filter(({ status, body }) => status !== 200 || !body.includes(TITLE))).toEqual([])
    expect(await refusals()).toEqual([])

    // The old password has ended, and the log does show a refusal.
    expect(await mariadb('wordpress', replaced)).toContain('Access denied')
    await retry(async () => expect(await refusals()).not.toEqual([]))
  })

  test('with the new password, it can still alter and dump the view and the routine', async () => {
    expect(await asWordPress('alter view titles as select post_title as title from wp_posts')).toBe('')
    expect(await asWordPress("alter procedure count_posts comment 'altered'")).toBe('')

    const program = join(await unpackedFromDebian('mariadb-client'), 'usr/bin/mariadb-dump')
    const { podIP } = (await get('-n db pod blog-0')).status
    const login = [`--host=${podIP}`, '--user=wordpress', `--password=${await passwordIn(SECRET)}`]
    const dump = await succeed(program, ['--no-defaults', ...login, '--routines', 'wordpress'])
    expect(dump).toContain('VIEW `titles` AS select `wp_posts`.`post_title` AS `title`')
    expect(dump).toMatch(/PROCEDURE `count_posts`\(\)\s+COMMENT 'altered'\s+select count/)
    await expectNoWarnings('blog')
  })
})

describe('Django on CloudNativePG, with verified TLS', () => {
  const CLUSTER = '-n db cluster/billing'
  let site: string

  const psql = (uri: string, sql = 'select session_user') =>
    runClient(`billing-1 -c postgres -- psql ${uri} -qAtc`, sql)
  const uriOf = (user: string, password: string, { host = 'billing-rw', database = 'app' } = {}) =>
    `postgresql://${user}:${password}@${host}.db.svc/${database}`
  const onStandby = (sql: string) => runClient('billing-2 -c postgres -- psql -qAtc', sql)
  const python = (...args: readonly string[]) =>
    kubectl('-n shop exec deployment/billing -c django -- python3', ...args)
  const refusals = async () =>
    (await kubectl('-n db logs billing-1 -c postgres')).match(/.*"user_name":"web-.*"FATAL".*/g) ?? []

  /** CloudNativePG goes through all managed roles at once, and then reports the new one. */
  async function reconcileRoles(): Promise<void> {
    const { roles = [] } = (await get(CLUSTER)).spec.managed
    await patch(CLUSTER, { spec: { managed: { roles: [...roles, { name: 'another' }] } } })
    await retry(async () =>
      expect((await get(CLUSTER)).status.managedRolesStatus.passwordStatus).toHaveProperty('another'),
    )
  }

  test('the example comes up on PostgreSQL 18, and the admin user is not a superuser', async () => {
    await standbyIsReady('billing')
    await kubectl(`wait --for=condition=Ready --timeout=5m ${CLUSTER}`)
    await loginIsReady('billing')
    const uri = uriOf('web-a', await passwordIn('-n shop secret billing'))
    const sql = "select session_user, user, current_setting('server_version_num')::int / 10000"
    expect(await psql(uri, sql)).toBe('web-a|app_owner|18')
    expect(await psql(uri, "select rolsuper from pg_roles where rolname = 'mintonce'")).toBe('f')
    await expectNoWarnings('billing')
  })

  test("Django migrates, and its URI makes it verify the server's certificate", async () => {
    await kubectl('apply -f', join(import.meta.dirname, '../django.yaml'))
    site = await whenServed('billing', '/ready')
    expect(await kubectl('-n shop logs deployment/billing -c migrate')).toContain('notes.0001_notes... OK')

    const { podIP } = (await get('-n db pod billing-1')).status
    const byAddress = `import os, psycopg2; psycopg2.connect(os.environ["DATABASE_URL"], host="${podIP}")`
    await expect(python('-c', byAddress)).rejects.toThrow('does not match host name')
  })

  test('no connection fails during a rotation', { timeout: ROTATIONS_TIMEOUT_MS }, async () => {
    let replaced = ''
    const answers = await underLoad(site, async () => {
      replaced = await rotate('billing')
    })
    expect(answers.filter(({ status }) => status !== 200)).toEqual([])
    expect([answers.at(0)?.body, answers.at(-1)?.body]).toEqual(['web-a', 'web-b'])
    expect(await refusals()).toEqual([])

    // The old password has ended, and the log does show a refusal.
    expect(await psql(uriOf('web-a', replaced))).toContain('FATAL')
    await retry(async () => expect(await refusals()).not.toEqual([]))
  })

  test("the second user migrates again, and alters the first user's table", async () => {
    expect(await python('-m', 'django', 'migrate')).toContain('notes.0002_topics... OK')
    expect(await request(site)).toEqual({ status: 200, body: 'web-b' })
  })

  test("a person reads the new tables, and neither writes them nor reads another database's or pg_authid", async () => {
    const password = await mint('billing.jane')
    const jane = uriOf('jane', password)
    expect(await psql(jane, 'select distinct author from notes_note order by 1')).toBe('web-a\nweb-b')
    expect(await psql(jane, 'select count(*) from notes_topic, auth_user')).toBe('0')
    expect(await psql(jane, 'delete from notes_note')).toContain('permission denied for table notes_note')
    expect(await psql(jane, 'table pg_authid')).toContain('permission denied for table pg_authid')

    const application = uriOf('web-b', await passwordIn('-n shop secret billing'))
    expect(await psql(application, 'create schema later; create table later.payments ()')).toBe('')
    expect(await psql(jane, 'select count(*) from later.payments')).toBe('0')

    expect(await psql('postgres', 'create table salaries ()')).toBe('')
    const elsewhere = uriOf('jane', password, { database: 'postgres' })
    expect(await psql(elsewhere, 'table salaries')).toContain('permission denied for table salaries')
  })

  test("a person's psql verifies the server through the tunnel", async () => {
    const sql = 'select user, ssl from pg_stat_ssl where pid = pg_backend_pid()'
    const printed = await kubectl(
      'mint -n db billing.jane -- psql -At -c',
      '\\getenv mode PGSSLMODE',
      '-c',
      '\\echo :mode',
      '-c',
      sql,
    )
    expect(printed).toBe('verify-full\njane|t\n')
  })

  test('after the Cluster has reconciled its roles, revoking terminates a session on the standby', async () => {
    const password = await mint('billing.jane')
    const standby = uriOf('jane', password, { host: 'billing-ro' })
    await retry(async () => expect(await psql(standby, 'select pg_is_in_recovery()')).toBe('t'))
    // A direct connection shows the server's error without depending on the exit status of kubectl exec.
    const { podIP } = (await get('-n db pod billing-2')).status
    const session = query(`postgresql://jane:${password}@${podIP}:5432/app`, 'select pg_sleep(300)')
    const count = "select count(*) from pg_stat_activity where usename = 'jane'"
    await retry(async () => expect(await onStandby(`${count} and wait_event = 'PgSleep'`)).toBe('1'))

    await reconcileRoles()
    await kubectl('revoke -n db billing.jane --wait')
    expect(await onStandby(count)).toBe('0')
    expect(await session).toContain('terminating connection due to administrator command')
    for (const host of ['billing-rw', 'billing-ro'])
      expect(await psql(uriOf('jane', password, { host }))).toContain('password authentication failed')
  })
})

test('no password or verifier is in a log, an Event or a status', async () => {
  for (const admin of ['blog-admin', 'billing-app']) await passwordIn(`-n db secret ${admin}`)
  const texts = await Promise.all([
    kubectl('-n mintonce logs -l app.kubernetes.io/name=mintonce --tail=-1'),
    kubectl('get accountsets,logins,events,credentials -A -o json'),
    kubectl('-n db logs blog-0'),
    kubectl('-n db logs billing-1 -c postgres'),
  ])
  // `kubectl logs` succeeds if its selector finds no pod.
  for (const event of ['credential', 'account_set']) expect(texts[0]).toContain(`"event":"${event}"`)
  const secrets = [...passwords, 'SCRAM-SHA-256$']
  expect(secrets.filter((each) => texts.join().includes(each))).toEqual([])
  expect(texts.join()).not.toMatch(/\*[0-9A-F]{40}/)
})
