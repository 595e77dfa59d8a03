/** The Bitnami entries of the table in charts.ts. */
import { type Chart, POSTGRES_HOST, ROTATION, type SavedPassword } from './chart.ts'

const BITNAMI = '`bitnami/charts`'
const MYSQL_HOST = 'mysql.db.svc'

/**
 * Describes how a Bitnami image saves its password. At each later start, the entrypoint logs in with the saved
 * credentials, and exits if that fails.
 */
const savedByBitnami = (application: string, place: string): SavedPassword => ({
  place,
  image: new RegExp(`(^|/)bitnami[a-z]*/${application}(-nginx)?$`),
  variables: [`${application.toUpperCase()}_DATABASE_PASSWORD`],
  overrides: [],
})

/** A chart whose Login must never be rotated. */
const lockedOut = (title: string, version: string, place: string): Chart => ({
  title,
  name: title.toLowerCase(),
  source: BITNAMI,
  version,
  rotation: ROTATION.lockout,
  savedPassword: savedByBitnami(title.toLowerCase(), place),
})

export const BITNAMI_CHARTS: readonly Chart[] = [
  lockedOut('Drupal', '23.0.1', 'settings.php'),
  {
    ...lockedOut('Ghost', '25.0.5', 'config.production.json'),
    recipe: {
      engine: 'mysql',
      example: {
        mysql: { enabled: false },
        externalDatabase: { host: MYSQL_HOST, database: 'app', user: 'app' },
        ghostHost: 'blog.example.org',
      },
      credentials: (secret) => ({ externalDatabase: { existingSecret: secret } }),
      setsUsername: false,
      secretData: { 'mysql-password': '{password}' },
      replaces: ['GHOST_DATABASE_PASSWORD', 'mysql-password'],
      bundledIf: { 'mysql.enabled': true },
    },
    notes: [
      "Ghost itself prefers the variable `database__connection__password` to the file. That does not help, because the image's entrypoint first logs in with the saved password, and exits if that fails.",
    ],
  },
  {
    title: 'Keycloak, from Bitnami',
    name: 'keycloak',
    source: BITNAMI,
    version: '25.4.0',
    rotation: ROTATION.restartWithOneReplica,
    recipe: {
      engine: 'postgresql',
      example: { postgresql: { enabled: false }, externalDatabase: { host: POSTGRES_HOST, database: 'app' } },
      credentials: (secret) => ({
        externalDatabase: {
          existingSecret: secret,
          existingSecretUserKey: 'username',
          existingSecretPasswordKey: 'password',
        },
      }),
      setsUsername: true,
      replaces: ['KC_DB_PASSWORD'],
      bundledIf: { 'postgresql.enabled': true },
      requiresEmpty: ['externalDatabase.existingSecretHostKey', 'externalDatabase.existingSecretDatabaseKey'],
    },
  },
  lockedOut('Moodle', '28.0.1', 'config.php'),
  lockedOut('Odoo', '28.2.11', 'odoo.conf'),
  lockedOut('Redmine', '34.0.1', 'database.yml'),
  {
    title: 'WordPress',
    name: 'wordpress',
    source: BITNAMI,
    version: '27.0.0',
    rotation: ROTATION.zeroDowntime,
    recipe: {
      engine: 'mysql',
      example: {
        mariadb: { enabled: false },
        externalDatabase: { host: MYSQL_HOST, database: 'app', user: 'app' },
      },
      credentials: (secret) => ({
        externalDatabase: { existingSecret: secret },
        overrideDatabaseSettings: true,
      }),
      setsUsername: false,
      secretData: { 'mariadb-password': '{password}' },
      replaces: ['WORDPRESS_DATABASE_PASSWORD', 'mariadb-password'],
      bundledIf: { 'mariadb.enabled': true },
    },
    savedPassword: {
      ...savedByBitnami('wordpress', 'wp-config.php'),
      overrides: [{ name: 'WORDPRESS_OVERRIDE_DATABASE_SETTINGS', value: 'yes' }],
    },
    notes: [
      "`overrideDatabaseSettings` sets that variable. The image then also rewrites the host and the database name in `wp-config.php` from the chart's values.",
    ],
  },
]
