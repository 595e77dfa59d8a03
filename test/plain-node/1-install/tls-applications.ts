/** A PostgreSQL and a MariaDB server with a certificate, and applications that record the outcome of each login. */
import { chmod, mkdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ACCOUNT_SET_API_VERSION as apiVersion } from '../../../src/k8s/crds/account-set.ts'
import { createAuthority } from '../../support/certificates.ts'
import { newPassword } from '../../support/databases/server.ts'
import { apply, kubectl } from '../../support/node/cluster.ts'
import { IMAGES } from '../../support/node/images.ts'

const CA_FILE = '/etc/database/ca.crt'

/**
 * `logIn` prints what the server says about the session. Like most libraries, it uses plaintext unless the URI has a TLS
 * option.
 */
const SERVERS = {
  postgresql: {
    image: IMAGES.plainPostgres18,
    port: 5432,
    admin: 'postgres',
    passwordVariable: 'POSTGRES_PASSWORD',
    data: '/var/lib/postgresql',
    start: {
      command: ['docker-entrypoint.sh', 'postgres'],
      args: ['--ssl=on', '--ssl_cert_file=/tls/tls.crt', '--ssl_key_file=/tls/tls.key'],
    },
    logIn: `PGSSLMODE=disable psql "$uri" -XqAt -c 'SET ROLE NONE' -c "SELECT CASE WHEN ssl THEN 'encrypted' ELSE 'plaintext' END
      FROM pg_stat_ssl WHERE pid = pg_backend_pid()"`,
  },
  mariadb: {
    image: IMAGES.mariadb,
    port: 3306,
    admin: 'root',
    passwordVariable: 'MARIADB_ROOT_PASSWORD',
    data: '/var/lib/mysql',
    start: { args: ['--ssl-cert=/tls/tls.crt', '--ssl-key=/tls/tls.key'] },
    logIn: `case $uri in *'?ssl='*) tls='--ssl-verify-server-cert --ssl-ca=${CA_FILE}' ;; *) tls=--skip-ssl ;; esac
      MYSQL_PWD=$password mariadb -h "$host" -u "$username" $tls -Nse "SELECT IF(VARIABLE_VALUE = '', 'plaintext', 'encrypted')
      FROM information_schema.session_status WHERE VARIABLE_NAME = 'Ssl_cipher'"`,
  },
} as const

type Engine = keyof typeof SERVERS
export const ENGINES = Object.keys(SERVERS) as readonly Engine[]

/** Its AccountSet, database, Login and Deployment all have the name. */
export interface Application {
  readonly name: string
  readonly engine: Engine
  readonly clientTLS?: { readonly mode: string } | undefined
  /** Only an application with `encrypted` has the CA. */
  readonly session: 'encrypted' | 'plaintext'
}

const inDb = (kind: string, name: string) => ({ apiVersion: 'v1', kind, metadata: { namespace: 'db', name } })

function serverPod(engine: Engine) {
  const { image, port, start, passwordVariable, data } = SERVERS[engine]
  const container = {
    name: 'server',
    image,
    ...start,
    env: [{ name: passwordVariable, valueFrom: { secretKeyRef: { name: engine, key: 'password' } } }],
    readinessProbe: { tcpSocket: { port }, periodSeconds: 2, timeoutSeconds: 30 },
    volumeMounts: [
      { name: 'data', mountPath: data },
      { name: 'tls', mountPath: '/tls' },
    ],
  }
  return {
    ...inDb('Pod', engine),
    metadata: { namespace: 'db', name: engine, labels: { server: engine } },
    spec: {
      securityContext: { runAsUser: 999, runAsGroup: 999, fsGroup: 999 },
      containers: [container],
      volumes: [
        { name: 'data', emptyDir: {} },
        { name: 'tls', secret: { secretName: 'certificate', defaultMode: 0o640 } },
      ],
    },
  }
}

/** Creates the namespaces `db` and `shop` too. The pods keep their records in `folder`, which must be on the node. */
export async function startServers(folder: string): Promise<void> {
  await mkdir(join(folder, 'logins'))
  await chmod(join(folder, 'logins'), 0o777)
  const authority = await createAuthority(folder, 'ca')
  const { certFile, keyFile } = await authority.serverFor(ENGINES.map((engine) => `${engine}.db.svc`))
  for (const name of ['db', 'shop']) await kubectl(`create namespace ${name}`)
  await kubectl(`-n db create secret generic ca --from-file=ca.crt=${authority.certFile}`)
  await kubectl(`-n db create secret tls certificate --cert=${certFile} --key=${keyFile}`)
  await kubectl('-n db wait --for=create --timeout=1m serviceaccount/default')
  await apply(
    ENGINES.flatMap((engine) => [
      { ...inDb('Secret', engine), stringData: { username: SERVERS[engine].admin, password: newPassword() } },
      {
        ...inDb('Service', engine),
        spec: { selector: { server: engine }, ports: [{ port: SERVERS[engine].port }] },
      },
      serverPod(engine),
    ]),
  )
  await kubectl('-n db wait --for=condition=Ready --timeout=5m pods --all')
}

export const accountSetOf = ({ name, engine, clientTLS }: Application) => ({
  apiVersion,
  kind: 'AccountSet',
  metadata: { namespace: 'db', name },
  spec: {
    server: {
      ...{ engine, host: engine, adminSecret: engine, database: name, createDatabase: true },
      ...{ tls: { caSecret: 'ca' }, clientTLS },
    },
    accounts: [{ name: 'web', username: name, access: 'owner', deliverTo: `shop/${name}` }],
  },
})

export const loginOf = ({ name, session }: Application) => ({
  apiVersion,
  kind: 'Login',
  metadata: { namespace: 'shop', name },
  spec: {
    credentials: { namespace: 'db', names: [`${name}.web-a`, `${name}.web-b`] },
    ...(session === 'encrypted' && { secret: { caFile: CA_FILE } }),
  },
})

/** Its pod logs in once a second, also while it terminates, and appends each answer or error to a file that outlasts it. */
export function deploymentOf({ name, engine, session }: Application, folder: string) {
  const { image, logIn } = SERVERS[engine]
  const labels = { app: name }
  const hasCa = session === 'encrypted'
  const container = {
    name: 'app',
    image,
    command: [
      'sh',
      '-c',
      `while :; do { ${logIn}; } >> /logins/${name} 2>&1 && touch /tmp/ready; sleep 1; done`,
    ],
    env: ['uri', 'host', 'username', 'password'].map((key) => ({
      name: key,
      valueFrom: { secretKeyRef: { name, key } },
    })),
    readinessProbe: { exec: { command: ['test', '-e', '/tmp/ready'] }, periodSeconds: 3, timeoutSeconds: 30 },
    volumeMounts: [
      { name: 'logins', mountPath: '/logins' },
      ...(hasCa ? [{ name: 'ca', mountPath: '/etc/database' }] : []),
    ],
  }
  const volumes = [
    { name: 'logins', hostPath: { path: join(folder, 'logins') } },
    ...(hasCa
      ? [{ name: 'ca', secret: { secretName: name, items: [{ key: 'ca.crt', path: 'ca.crt' }] } }]
      : []),
  ]
  const spec = { terminationGracePeriodSeconds: 3, containers: [container], volumes }
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { namespace: 'shop', name },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  }
}

/** The outcomes of all logins so far. */
export const readLogins = async ({ name }: Application, folder: string): Promise<readonly string[]> =>
  (await readFile(join(folder, 'logins', name), 'utf8')).split('\n').filter(Boolean)
