/** The places in which a container can keep its credentials, and how the application reads them from there. */
import { secret, toEnv } from '../../../support/in-memory/import-world.ts'
import type { Anything } from '../../../support/kube.ts'
import { HOST } from '../kit.ts'
import type { startContainer } from '../kubelet.ts'
import { type Credentials, parseUrl } from '../postgresql-application.ts'

export interface Context extends Credentials {
  readonly database: string
  readonly namespace: string
  /** For the container's own Secret and volume. */
  readonly name: string
  /** The query of a URL. */
  readonly options: string
}

interface Placement {
  readonly container: Anything
  /** The data of the container's Secret. It is also a volume if the container mounts one. */
  readonly data?: Readonly<Record<string, string>>
}

export interface Place {
  readonly put: (context: Context) => Placement
  readonly read: (container: ReturnType<typeof startContainer>) => Credentials
  /** `import` never rewrites it, so a person must move the container. */
  readonly isManual?: boolean
  /** It cannot take another username. */
  readonly fixesUsername?: boolean
  readonly isBackup?: boolean
}

const fromSecret = (variable: string, name: string, key: string) => ({
  name: variable,
  valueFrom: { secretKeyRef: { name, key } },
})

const urlOf = ({ username, password }: Context, path: string) =>
  `postgresql://${username}:${encodeURIComponent(password)}@${HOST}:5432${path}`

const credentials = (username = '', password = '', database?: string): Credentials => ({
  username,
  password,
  database,
})

const flagOf = (words: readonly string[], flag: string) =>
  words.find((word) => word.startsWith(`${flag}=`))?.slice(flag.length + 1)

const readFlags: Place['read'] = ({ commandLine }) =>
  credentials(
    flagOf(commandLine, '--user'),
    flagOf(commandLine, '--password'),
    flagOf(commandLine, '--dbname'),
  )

const flagsOf = ({ username, database }: Context, password: string) => [
  `--host=${HOST}`,
  `--dbname=${database}`,
  `--user=${username}`,
  `--password=${password}`,
]

const readLibpq: Place['read'] = ({ variables: v }) => credentials(v.PGUSER, v.PGPASSWORD, v.PGDATABASE)
const readDb: Place['read'] = ({ variables: v }) => credentials(v.DB_USER, v.DB_PASSWORD, v.DB_NAME)
const readUrl: Place['read'] = ({ variables }) => parseUrl(variables.DATABASE_URL)

const backup = (
  script: string,
  variables: Record<string, string>,
  { name, password }: Context,
): Placement => ({
  data: { password },
  container: {
    command: ['sh', '-c', script],
    env: [...toEnv(variables), fromSecret('PGPASSWORD', name, 'password')],
  },
})

const readBackup: Place['read'] = ({ variables, commandLine }) => {
  const [, username = variables.PGUSER, database] = /(?:-U (\S+) )?(\S+)$/.exec(commandLine.join(' ')) ?? []
  return credentials(username, variables.PGPASSWORD, database)
}

export const PLACES = {
  'literal variables': {
    put: ({ username, password, database }) => ({
      container: {
        env: toEnv({ DB_HOST: HOST, DB_NAME: database, DB_USER: username, DB_PASSWORD: password }),
      },
    }),
    read: readDb,
  },
  'a Secret key': {
    put: ({ username, password, database, name }) => ({
      data: { password },
      container: {
        env: [
          ...toEnv({ PGHOST: HOST, PGDATABASE: database, PGUSER: username }),
          fromSecret('PGPASSWORD', name, 'password'),
        ],
      },
    }),
    read: readLibpq,
  },
  'envFrom with a prefix': {
    put: ({ username, password, database, name }) => ({
      data: { HOST, NAME: database, USER: username, PASSWORD: password },
      container: { envFrom: [{ prefix: 'DB_', secretRef: { name } }] },
    }),
    read: readDb,
  },
  'a URL in a Secret': {
    put: (context) => ({
      data: { url: urlOf(context, `/${context.database}?${context.options}`) },
      container: { env: [fromSecret('DATABASE_URL', context.name, 'url')] },
    }),
    read: readUrl,
  },
  'a URL with no database if that has the name of the user': {
    put: (context) => ({
      data: {
        DATABASE_URL: urlOf(context, context.username === context.database ? '' : `/${context.database}`),
      },
      container: { envFrom: [{ secretRef: { name: context.name } }] },
    }),
    read: readUrl,
  },
  'a connection string with $(VAR)': {
    put: ({ username, password, database, name }) => ({
      data: { password },
      container: {
        env: [
          fromSecret('SECRET', name, 'password'),
          ...toEnv({ DSN: `Host=${HOST};Database=${database};Username=${username};Password=$(SECRET)` }),
        ],
      },
    }),
    read({ variables }) {
      const parts = variables.DSN?.split(';') ?? []
      return credentials(flagOf(parts, 'Username'), flagOf(parts, 'Password'), flagOf(parts, 'Database'))
    },
  },
  'a JDBC URL with separate credentials': {
    put: ({ username, password, database, name }) => ({
      data: { username, password },
      container: {
        env: [
          ...toEnv({ SPRING_DATASOURCE_URL: `jdbc:postgresql://${HOST}/${database}` }),
          fromSecret('SPRING_DATASOURCE_USERNAME', name, 'username'),
          fromSecret('SPRING_DATASOURCE_PASSWORD', name, 'password'),
        ],
      },
    }),
    read: ({ variables: v }) =>
      credentials(
        v.SPRING_DATASOURCE_USERNAME,
        v.SPRING_DATASOURCE_PASSWORD,
        v.SPRING_DATASOURCE_URL?.split('/').at(-1),
      ),
  },
  'a _FILE variable': {
    put: ({ username, password, database, name }) => ({
      data: { 'db-password': `${password}\n` },
      container: {
        env: toEnv({
          APP_DATABASE_HOST: HOST,
          APP_DATABASE_NAME: database,
          APP_DATABASE_USER: username,
          APP_DATABASE_PASSWORD_FILE: '/secrets/db-password',
        }),
        volumeMounts: [{ name, mountPath: '/secrets' }],
      },
    }),
    read: ({ variables: v, files }) =>
      credentials(
        v.APP_DATABASE_USER,
        files[v.APP_DATABASE_PASSWORD_FILE ?? '']?.trimEnd(),
        v.APP_DATABASE_NAME,
      ),
  },
  'a mounted Secret': {
    put: ({ username, password, database, name }) => ({
      data: { host: HOST, database, username, password },
      container: { volumeMounts: [{ name, mountPath: '/bindings/db' }] },
    }),
    read: ({ files }) =>
      credentials(
        files['/bindings/db/username'],
        files['/bindings/db/password'],
        files['/bindings/db/database'],
      ),
  },
  'arguments with $(VAR)': {
    fixesUsername: true,
    put: (context) => ({
      data: { password: context.password },
      container: {
        env: [fromSecret('DB_PASSWORD', context.name, 'password')],
        args: flagsOf(context, '$(DB_PASSWORD)'),
      },
    }),
    read: readFlags,
  },
  'literal arguments': {
    isManual: true,
    put: (context) => ({ container: { args: flagsOf(context, context.password) } }),
    read: readFlags,
  },
  'a configuration file': {
    isManual: true,
    put: ({ username, password, database, name }) => ({
      data: { 'config.json': JSON.stringify({ db: { host: HOST, database, username, password } }, null, 2) },
      container: { volumeMounts: [{ name, mountPath: '/etc/app/config.json', subPath: 'config.json' }] },
    }),
    read({ files }) {
      const { username, password, database } = JSON.parse(files['/etc/app/config.json'] ?? '').db
      return credentials(username, password, database)
    },
  },
  'pg_dump with a URL': {
    isBackup: true,
    put: (context) => ({
      data: { url: urlOf(context, `/${context.database}?${context.options}`) },
      container: {
        command: ['sh', '-c', 'pg_dump "$DATABASE_URL"'],
        env: [fromSecret('DATABASE_URL', context.name, 'url')],
      },
    }),
    read: readUrl,
  },
  'pg_dump with no database in its variables': {
    isBackup: true,
    put: (context) => backup(`pg_dump -h ${HOST} ${context.database}`, { PGUSER: context.username }, context),
    read: readBackup,
  },
  'pg_dump -U': {
    isBackup: true,
    fixesUsername: true,
    put: (context) => backup(`pg_dump -h ${HOST} -U ${context.username} ${context.database}`, {}, context),
    read: readBackup,
  },
} satisfies Record<string, Place>

export type PlaceName = keyof typeof PLACES

/** The container, with the volumes and the Secret that it needs. */
export function place(placeName: PlaceName, context: Context) {
  const { namespace, name } = context
  const { container, data }: Placement = PLACES[placeName].put(context)
  return {
    container,
    volumes: container.volumeMounts ? [{ name, secret: { secretName: name } }] : [],
    secrets: data ? [secret(namespace, name, data)] : [],
  }
}
