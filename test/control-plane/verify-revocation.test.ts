/** examples/verify-revocation, with the real plugins, operator, servers and clients. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, mkdtemp, readdir, readFile, writeFile } from 'node:fs/promises'
import { delimiter, dirname, join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import type { RealApiServer } from '../support/backends/real-api-server.ts'
import {
  type AccountSetPlace,
  setsIn,
  startAccountSetPlace,
} from '../support/control-plane/account-set-place.ts'
import { API_VERSION } from '../support/control-plane/logins-place.ts'
import { installMysql, startMariadb, startMysql } from '../support/databases/mysql.ts'
import { openPartition, startPartition } from '../support/databases/partition.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import { type DatabaseServer, HOST } from '../support/databases/server.ts'
import { eventually } from '../support/eventually.ts'
import { codeOf } from '../support/pages/code.ts'
import { startEntry } from '../support/processes/entry.ts'
import { buildPlugins, type Plugins } from '../support/processes/plugins.ts'
import { freePorts } from '../support/processes/ports.ts'
import { startProgram } from '../support/processes/program.ts'
import { ROOT } from '../support/root.ts'
import { installPrograms } from '../support/tools/debian.ts'

const SCRIPT = 'examples/verify-revocation/verify-revocation.sh'
const TEAM = 'orders.analysts'
const MEMBER = 'system:serviceaccount:default:member'

let api: RealApiServer
let place: AccountSetPlace
let plugins: Plugins
let programs: Readonly<Record<string, string>>
let kubeconfig: string
const cleanups: (() => unknown)[] = []

function stopping<T extends { readonly stop: () => unknown }>(started: T): T {
  cleanups.push(started.stop)
  return started
}

beforeAll(async () => {
  place = stopping(
    await startAccountSetPlace(async (started) => {
      api = started
      return {}
    }),
  )
  plugins = await buildPlugins()
  cleanups.push(plugins.remove)
  programs = {
    ...(await installPrograms('psql', 'mariadb')),
    mysql: join(await installMysql('8.4.2'), 'mysql'),
  }
  kubeconfig = await place.plane.kubeconfigFor('maria', [])
  await place.admin.create('/api/v1/namespaces/default/serviceaccounts', { metadata: { name: 'member' } })
})
afterAll(async () => {
  for (const stop of cleanups.toReversed()) await stop()
})

const at = ({ port }: { readonly port: number }) => `${HOST}:${port}`

type Site = Awaited<ReturnType<typeof startSite>>

/** Starts an operator for the server. The caller may only read, mint and revoke Credentials. */
async function manage(namespace: string, server: DatabaseServer, settings: object): Promise<void> {
  const { engine } = server.endpoint
  const access = engine === 'postgresql' ? { role: 'app' } : { privileges: ['SELECT'] }
  await place.createNamespace(namespace, server.endpoint)
  await place.admin.create(setsIn(namespace), {
    apiVersion: API_VERSION,
    kind: 'AccountSet',
    metadata: { name: 'orders' },
    spec: {
      server: { engine, adminSecret: 'admin', tls: { caSecret: 'ca' }, ...settings },
      accounts: [
        { name: 'probe', maxTTL: '10m', ...access },
        { name: 'web', deliverTo: `${namespace}/orders`, ...access },
      ],
      teams: [{ name: 'analysts', maxTTL: '1h', ...access }],
    },
  })
  const rbac = `/apis/rbac.authorization.k8s.io/v1/namespaces/${namespace}`
  const apiGroups = ['*']
  await place.admin.create(`${rbac}/roles`, {
    metadata: { name: 'member' },
    rules: [
      { apiGroups, resources: ['credentials'], verbs: ['get'] },
      { apiGroups, resources: ['credentials/mint', 'credentials/revoke'], verbs: ['create'] },
    ],
  })
  await place.admin.create(`${rbac}/rolebindings`, {
    metadata: { name: 'member' },
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: 'member' },
    subjects: ['maria', MEMBER].map((name) => ({ kind: 'User', name })),
  })
  const flags = [`--kubeconfig=${place.kubeconfig}`, `--namespace=${namespace}`, '--resync=2s']
  stopping(
    await startProgram([join(plugins.bin, 'mintonce'), 'operator', ...flags], { ready: /"event":"started"/ }),
  )
  const readStatus = async () => (await place.admin.get(`${setsIn(namespace)}/orders`)).status
  await eventually('Ready', async () => (await readStatus())?.conditions?.[0].status === 'True')
}

/** A primary with a listed and an unlisted replica. */
async function startSite(namespace: string, server: DatabaseServer) {
  const listed = stopping(await server.startReplica())
  const unlisted = stopping(await server.startReplica())
  const operatorToListed = stopping(await openPartition(listed.port))
  await manage(namespace, server, { replicas: [at(operatorToListed)] })
  return { namespace, server, primary: server.endpoint, listed, unlisted, operatorToListed }
}

interface RunOptions {
  readonly env?: Readonly<Record<string, string>>
  /** Bash code that runs before each database client. */
  readonly beforeClient?: string
  /** Acts once, when the script has printed a text. */
  readonly when?: readonly [text: string, act: (processGroup: number) => void]
}

/** Records the minted passwords and the command lines of the clients, and then runs the real programs. */
async function installRecorders(folder: string, beforeClient = ''): Promise<void> {
  const install = (name: string, code: string) =>
    writeFile(join(folder, 'bin', name), `#!/usr/bin/env bash\nset +x -o pipefail\n${code}\n`, {
      mode: 0o755,
    })
  await install('kubectl-mint', `'${plugins.bin}/kubectl-mint' "$@" | tee -a '${folder}/minted'`)
  for (const name of ['psql', 'mysql', 'mariadb'])
    await install(
      name,
      `client='${programs[name]}'\necho "$*" >>'${folder}/clients'\n${beforeClient}\nexec "$client" "$@"`,
    )
}

/** Every run is traced, has option files that would break the clients, and must neither leak nor leave anything. */
async function run(commandLine: string, { env, beforeClient, when }: RunOptions = {}) {
  const folder = await mkdtemp(join(place.plane.folder, 'run-'))
  for (const name of ['bin', 'tmp']) await mkdir(join(folder, name))
  await installRecorders(folder, beforeClient)
  const files = {
    minted: '',
    clients: '',
    '.psqlrc': '\\quit\n',
    '.my.cnf': '[client]\npassword=wrong\n[mysql]\nexecute=SELECT 1\n',
  }
  for (const [name, content] of Object.entries(files)) await writeFile(join(folder, name), content)
  const path = [join(folder, 'bin'), plugins.bin, dirname(place.plane.binaries.kubectl), process.env.PATH]
  const child = spawn('bash', ['-c', `exec bash -x ${commandLine}`], {
    cwd: ROOT,
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe'],
    env: {
      HOME: folder,
      PSQLRC: join(folder, '.psqlrc'),
      PGSERVICE: 'missing',
      TMPDIR: join(folder, 'tmp'),
      KUBECONFIG: kubeconfig,
      KUBERC: 'off',
      PATH: path.join(delimiter),
      ...env,
    },
  })
  const group = -Number(child.pid)
  let output = ''
  let pending = when
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk) => {
      output += chunk
      if (!pending || !output.includes(pending[0])) return
      pending[1](group)
      pending = undefined
    })
  const [code] = await once(child, 'close')

  const minted = await readFile(join(folder, 'minted'), 'utf8')
  const passwords = [...minted.matchAll(/"password": "(.+)"/g)].map(([, password = '']) => password)
  const clients = await readFile(join(folder, 'clients'), 'utf8')
  for (const password of passwords) expect(output + clients).not.toContain(password)
  await expect.poll(() => hasProcesses(group), { timeout: 5000 }).toBe(false)
  // The plugins keep a directory of their own.
  expect((await readdir(join(folder, 'tmp'))).filter((name) => !name.startsWith('mintonce-'))).toEqual([])
  return {
    code,
    output,
    passwords,
    username: /"username": "(.+)"/.exec(minted)?.[1] ?? '',
    countLogins: ({ port }: { readonly port: number }) => clients.split(`--port=${port} `).length - 1,
    /** The lines that start with this result, without it. */
    linesOf: (result: 'PASS' | 'FAIL' | 'UNVERIFIED') =>
      output.match(new RegExp(`(?<=^${result} ).*`, 'gm')) ?? [],
  }
}

function hasProcesses(group: number): boolean {
  try {
    return process.kill(group, 0)
  } catch {
    return false
  }
}

type Run = Awaited<ReturnType<typeof run>>

const verify = ({ namespace }: Pick<Site, 'namespace'>, args: readonly string[], options?: RunOptions) =>
  run(`${SCRIPT} -n ${namespace} ${args.join(' ')}`, options)

async function expectRevoked({ server }: Site, { username, passwords }: Run): Promise<void> {
  expect(passwords).not.toEqual([])
  for (const password of passwords)
    await expect(server.connect(username, password)).rejects.toThrow(/authentication failed|Access denied/)
}

test.each([
  ['', 'name a team and at least one address'],
  [TEAM, 'name a team and at least one address'],
  [`${TEAM} ${HOST}:1 -n`, '-n needs a value'],
  [`${TEAM} ${HOST}:1 --force`, 'unknown option --force'],
  [`${TEAM} postgresql://${HOST}:1/app`, 'write each address as'],
  [`${TEAM} ${HOST}:70000`, 'write each address as'],
  [`${TEAM} ${HOST}:1 --wait 0`, '--wait needs a time'],
  [`${TEAM} ${HOST}:1 --tls-mode=off`, '--tls-mode must be'],
])('rejects the arguments "%s"', async (args, advice) => {
  const { code, output } = await run(`${SCRIPT} ${args}`)
  expect(output).toContain(advice)
  expect(code).toBe(2)
})

const sites = {} as Record<'db' | 'mysql' | 'mariadb', Site>

describe.each([
  {
    engine: 'PostgreSQL',
    namespace: 'db',
    start: () => startPostgresql('debian'),
    checks: 2,
    privilege: 'pg_signal_backend',
  },
  {
    engine: 'MySQL',
    namespace: 'mysql',
    start: () => startMysql({ version: '8.4.2' }),
    checks: 3,
    privilege: 'CONNECTION_ADMIN ON *.*',
  },
  {
    engine: 'MariaDB',
    namespace: 'mariadb',
    start: () => startMariadb(),
    checks: 3,
    privilege: 'CONNECTION ADMIN ON *.*',
  },
] as const)('$engine', ({ namespace, start, checks, privilege }) => {
  let site: Site
  beforeAll(async () => {
    site = await startSite(namespace, stopping(await start()))
    sites[namespace] = site
  })

  test('passes on a healthy cluster with a listed replica', async () => {
    const ran = await verify(site, [TEAM, at(site.primary), at(site.listed)])
    expect(ran.code, ran.output).toBe(0)
    expect(ran.linesOf('PASS')).toHaveLength(2 * checks)
    await expectRevoked(site, ran)
  })

  test('fails for an unlisted replica, even if it closes idle sessions', async () => {
    const idleLimit =
      namespace === 'db'
        ? [
            'SET idle_session_timeout = 0',
            'ALTER SYSTEM SET idle_session_timeout = 1000',
            'SELECT pg_reload_conf()',
          ]
        : ['SET GLOBAL wait_timeout = 1']
    for (const sql of idleLimit) await site.unlisted.asAdmin(sql)
    const ran = await verify(site, [TEAM, at(site.unlisted), at(site.primary)])
    expect(ran.linesOf('FAIL'), ran.output).toEqual([
      `${at(site.unlisted)}: the session survived the revocation`,
    ])
    expect(ran.output).toContain('Sessions may survive on a replica that the AccountSet does not list')
    expect(ran.code).toBe(1)
  })

  test('does not pass for an unreachable address, or one that the certificate does not name', async () => {
    const [port = 0] = await freePorts(1)
    const misnamed = `localhost:${site.primary.port}`
    const ran = await verify(site, [TEAM, at({ port }), misnamed])
    expect(ran.linesOf('UNVERIFIED'), ran.output).toEqual([
      expect.stringContaining(`${at({ port })}: cannot open a session`),
      expect.stringMatching(`${misnamed}: cannot open a session.*(certificate|SSL)`),
    ])
    expect(ran.code).toBe(3)
    await expectRevoked(site, ran)
  })

  test('does not mistake a network failure for a revocation', async () => {
    const link = await startPartition(site.unlisted.port)
    const ran = await verify(site, [TEAM, at(link)], { when: ['Revoking', () => link.set('resets')] })
    expect(ran.linesOf('PASS'), ran.output).toEqual([])
    expect(ran.linesOf('UNVERIFIED')).toHaveLength(2)
    expect(ran.code).toBe(3)
  })

  test('fails for an admin user that cannot terminate sessions', async () => {
    // MySQL and MariaDB apply global privileges only to new connections.
    const other = stopping(await start())
    await other.asAdmin(`REVOKE ${privilege} FROM mintonce`)
    await manage(`${namespace}-weak`, other, { allowOpenSessions: true, clientTLS: { mode: 'unspecified' } })
    const ran = await verify({ namespace: `${namespace}-weak` }, [
      TEAM,
      at(other.endpoint),
      `--tls-ca ${other.authority.certFile}`,
    ])
    expect(ran.linesOf('FAIL'), ran.output).toEqual([
      `${at(other.endpoint)}: the session survived the revocation`,
    ])
    expect(ran.code).toBe(1)
  })
})

describe('the manual', () => {
  test('the command passes with one failed login for each address', async () => {
    const { primary, listed } = sites.db
    const ran = await run(
      codeOf('#verify-server')
        .replace('orders.db.example.org:5432', at(primary))
        .replace('replica.db.example.org:5432', at(listed)),
    )
    expect(ran.code, ran.output).toBe(0)
    // The first login opens the session.
    expect([primary, listed].map(ran.countLogins)).toEqual([2, 2])
  })

  test('psql verifies the hostname through a tunnel', async () => {
    const tunnel = await startPartition(sites.db.primary.port)
    const command = codeOf('#verify-tunnel').replace('15432', `${tunnel.port}`)
    const ran = await run(command.replace('orders.db.example.org', HOST))
    expect(ran.code, ran.output).toBe(0)
    const misnamed = await run(command.replace('orders.db.example.org', 'localhost'))
    expect(misnamed.output).toContain('does not match host name "localhost"')
    expect(misnamed.code).toBe(3)
  })
})

test('mysql skips the hostname in a tunnel only on request', async () => {
  const tunnel = await startPartition(sites.mysql.primary.port)
  const args = [TEAM, `localhost=${tunnel.port}`]
  expect(await verify(sites.mysql, args)).toMatchObject({
    code: 2,
    output: expect.stringContaining('add --tls-mode verify-ca'),
    passwords: [],
  })
  const ran = await verify(sites.mysql, [...args, '--tls-mode verify-ca'])
  expect(ran.code, ran.output).toBe(0)
})

test('asks for a CA or a mode if the account has no TLS mode', async () => {
  expect(await verify({ namespace: 'db-weak' }, [TEAM, `${HOST}:1`])).toMatchObject({
    code: 2,
    output: expect.stringContaining('add --tls-ca FILE'),
    passwords: [],
  })
})

test.each(['mysql', 'mariadb'] as const)('%s rejects a certificate from another CA', async (name) => {
  const flags = `--tls-mode verify-ca --tls-ca ${sites.db.server.authority.certFile}`
  const ran = await verify(sites[name], [TEAM, at(sites[name].primary), flags])
  expect(ran.linesOf('UNVERIFIED'), ran.output).toEqual([expect.stringMatching(/cannot open a session.*SSL/)])
})

test('works with a direct server', async () => {
  const { port } = stopping(await startEntry(api))
  const tokenFile = join(place.plane.folder, 'member.token')
  await writeFile(tokenFile, await api.tokenOf('default', 'member'))
  const env = { MINTONCE_SERVER: `http://${at({ port })}`, MINTONCE_TOKEN_FILE: tokenFile }
  const ran = await verify(sites.db, [TEAM, at(sites.db.primary)], { env })
  expect(ran.code, ran.output).toBe(0)
  expect(ran.username).toContain('member')
})

test('uses an account only with --replace-password, and never that of a Login', async () => {
  const address = at(sites.db.primary)
  const readSecret = (name: string) => place.admin.get(`/api/v1/namespaces/db/secrets/orders.${name}.account`)
  const readSecrets = () => Promise.all(['probe', 'web-a'].map(readSecret))
  const before = await readSecrets()
  expect(await verify(sites.db, ['orders.probe', address])).toMatchObject({
    code: 2,
    output: expect.stringContaining('add --replace-password'),
  })
  expect(await verify(sites.db, ['orders.web-a', address, '--replace-password'])).toMatchObject({
    code: 3,
    output: expect.stringContaining('Login "db/orders" manages the password'),
  })
  expect(await readSecrets()).toEqual(before)

  const ran = await verify(sites.db, ['orders.probe', address, '--replace-password'])
  expect(ran.code, ran.output).toBe(0)
})

test('waits for a replica that lags', async () => {
  const { listed } = sites.db
  await listed.pause()
  onTestFinished(listed.resume)
  const ran = await verify(sites.db, [TEAM, at(listed)], { when: ['Waiting', () => void listed.resume()] })
  expect(ran.code, ran.output).toBe(0)
  expect(ran.countLogins(listed)).toBe(3)
})

test('reports a revoked password that still logs in', async () => {
  const { unlisted } = sites.db
  onTestFinished(unlisted.resume)
  const ran = await verify(sites.db, [TEAM, at(unlisted)], {
    when: ['Revoking', () => void unlisted.pause()],
  })
  expect(ran.linesOf('FAIL'), ran.output).toContain(`${at(unlisted)}: the revoked password still logs in`)
})

test('revokes the password and closes its sessions on Ctrl-C', async () => {
  const { listed, unlisted } = sites.db
  // The script waits for this replica while it has a session that the operator cannot terminate.
  await listed.pause()
  onTestFinished(listed.resume)
  function interrupt(group: number): void {
    process.kill(group, 'SIGINT')
    void listed.resume()
  }
  const ran = await verify(sites.db, [TEAM, at(unlisted), at(listed)], { when: ['Waiting', interrupt] })
  expect(ran.code, ran.output).toBe(130)
  await expectRevoked(sites.db, ran)
})

test('fails for a replica that keeps a cached login', async () => {
  const { server, primary, listed } = sites.mysql
  await server.asAdmin("CREATE USER cached IDENTIFIED BY 'cached'; GRANT SELECT ON mysql.user TO cached")
  // No server here has this defect, so the replica's cache is imitated in front of the client. As in MySQL, it holds
  // the last password that worked, and does not override a lock.
  const beforeClient = `
    if [[ $* == *--port=${listed.port}* ]]; then
      user=\${*: -1}
      if [ "$MYSQL_PWD" = "$(cat ~/cache 2>/dev/null)" ]; then
        export MYSQL_PWD=cached
        set -- "$@" --user=cached
        locked=$("$client" "$@" -e "SELECT account_locked FROM mysql.user WHERE user = '\${user#*=}'")
        [ "$locked" = N ] || { echo 'ERROR 3118 (HY000): Account is locked.' >&2; exit 1; }
      elif "$client" "$@" -e 'DO 1' 2>/dev/null; then
        echo "$MYSQL_PWD" >~/cache
      fi
    fi`
  const ran = await verify(sites.mysql, [TEAM, at(primary), at(listed)], { beforeClient })
  expect(ran.linesOf('FAIL'), ran.output).toEqual([
    `${at(listed)}: the revoked password logs in again after a new one is minted`,
  ])
  expect(ran.code).toBe(1)
  await expectRevoked(sites.mysql, ran)
})

test('checks each address even if kubectl revoke fails', async () => {
  const { primary, listed, operatorToListed } = sites.db
  onTestFinished(() => operatorToListed.set('forwards'))
  const ran = await verify(sites.db, [TEAM, at(primary), at(listed), '--wait 10s'], {
    when: ['Revoking', () => operatorToListed.set('resets')],
  })
  expect(ran.linesOf('FAIL'), ran.output).toEqual([
    expect.stringContaining('kubectl revoke exited with 8'),
    `${at(listed)}: the session survived the revocation`,
  ])
  expect(ran.linesOf('PASS')).toContain(`${at(primary)}: the session was terminated`)
  expect(ran.code).toBe(1)
})
