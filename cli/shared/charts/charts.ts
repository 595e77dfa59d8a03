/** The known charts. This table drives `mintonce import`, `mintonce check` and examples/helm-charts/README.md. */
import { BITNAMI_CHARTS } from './bitnami.ts'
import { type Chart, POSTGRES_HOST, ROTATION } from './chart.ts'

const secretKey = (name: string, key: string) => ({ secretKeyRef: { name, key } })
const variable = (name: string, secret: string, key: string) => ({ name, valueFrom: secretKey(secret, key) })

const OTHER_CHARTS: readonly Chart[] = [
  {
    title: 'authentik',
    name: 'authentik',
    source: '`goauthentik/helm`',
    version: '2026.8.0',
    rotation: ROTATION.zeroDowntime,
    recipe: {
      engine: 'postgresql',
      example: { authentik: { postgresql: { host: POSTGRES_HOST, name: 'app' } } },
      credentials: (secret) => ({
        global: {
          env: [
            variable('AUTHENTIK_POSTGRESQL__USER', secret, 'username'),
            variable('AUTHENTIK_POSTGRESQL__PASSWORD', secret, 'password'),
          ],
        },
      }),
      setsUsername: true,
      replaces: ['AUTHENTIK_POSTGRESQL__PASSWORD'],
      bundledIf: { 'postgresql.enabled': true },
      requiresEmpty: ['global.env', 'server.env', 'worker.env'],
    },
  },
  {
    title: 'Gitea',
    name: 'gitea',
    source: '`gitea/helm-gitea`',
    version: 'Main branch, with Gitea 1.25.2',
    rotation: ROTATION.zeroDowntime,
    recipe: {
      engine: 'postgresql',
      example: {
        'postgresql-ha': { enabled: false },
        gitea: { config: { database: { DB_TYPE: 'postgres', HOST: POSTGRES_HOST, NAME: 'app' } } },
      },
      credentials: (secret) => ({
        gitea: {
          config: { database: { PASSWD: '' } },
          additionalConfigFromEnvs: [
            variable('GITEA__DATABASE__USER', secret, 'username'),
            variable('GITEA__DATABASE__PASSWD', secret, 'password'),
          ],
        },
      }),
      setsUsername: true,
      replaces: ['database'],
      bundledIf: { 'postgresql.enabled': true, 'postgresql-ha.enabled': true },
      requiresEmpty: ['gitea.additionalConfigFromEnvs', 'gitea.additionalConfigSources'],
    },
    notes: ['An init container writes both variables into `app.ini` at each start.'],
  },
  {
    title: 'Grafana',
    name: 'grafana',
    source: '`grafana-community/helm-charts`',
    version: '12.11.1',
    rotation: ROTATION.zeroDowntime,
    recipe: {
      engine: 'postgresql',
      example: { 'grafana.ini': { database: { type: 'postgres', host: POSTGRES_HOST, name: 'app' } } },
      credentials: (secret) => ({
        envValueFrom: {
          GF_DATABASE_USER: secretKey(secret, 'username'),
          GF_DATABASE_PASSWORD: secretKey(secret, 'password'),
        },
      }),
      setsUsername: true,
      replaces: ['GF_DATABASE_PASSWORD'],
      requiresEmpty: [
        'env.GF_DATABASE_USER',
        'env.GF_DATABASE_PASSWORD',
        'envValueFrom.GF_DATABASE_USER.configMapKeyRef',
      ],
    },
  },
  {
    title: 'Harbor',
    name: 'harbor',
    source: '`goharbor/harbor-helm`',
    version: '1.19.1',
    rotation: 'No downtime, but you must restart its job service',
    recipe: {
      engine: 'postgresql',
      example: { database: { type: 'external', external: { host: POSTGRES_HOST, coreDatabase: 'app' } } },
      credentials: (secret) => ({
        database: { external: { existingSecret: secret } },
        core: { extraEnvVars: [variable('POSTGRESQL_USERNAME', secret, 'username')] },
        exporter: { extraEnvVars: [variable('HARBOR_DATABASE_USERNAME', secret, 'username')] },
      }),
      setsUsername: true,
      replaces: ['POSTGRESQL_PASSWORD', 'HARBOR_DATABASE_PASSWORD'],
      bundledIf: { 'database.type': 'internal' },
      requiresEmpty: ['core.extraEnvVars', 'exporter.extraEnvVars', 'enableMigrateHelmHook'],
    },
    indirectClients: (release) => ({ release, component: 'jobservice' }),
    notes: [
      'The chart puts the username into a ConfigMap, and a variable of the container overrides it.',
      "Harbor's job service gets its credentials from the core when it starts, and does not reference the Secret. The Login controller therefore does not restart it, and the Login [waits for its sessions](../../docs/applications/rotation-problems.md#rotation-is-waiting-for-sessions). When the Login reports `WaitingForSessions`, restart the Deployment `RELEASE-jobservice`. Do not give this Login a schedule: if the job service happens to have no session, the rotation revokes its password.",
      'Leave `enableMigrateHelmHook` off, or [patch](../../docs/applications/logins-and-rotation.md#read-the-username-from-the-secret) `POSTGRESQL_USERNAME` into its Job, which accepts no extra variables.',
    ],
  },
  {
    title: 'Keycloak, from codecentric',
    name: 'keycloakx',
    source: '`codecentric/helm-charts`, `keycloakx`',
    version: '7.1.11',
    rotation: ROTATION.restartWithOneReplica,
    recipe: {
      engine: 'postgresql',
      example: { database: { vendor: 'postgres', hostname: POSTGRES_HOST, port: 5432, database: 'app' } },
      credentials: (secret) => ({
        database: { username: '', existingSecret: secret, existingSecretKey: 'password' },
        extraEnv: `- name: KC_DB_USERNAME\n  valueFrom: {secretKeyRef: {name: "${secret}", key: username}}\n`,
      }),
      setsUsername: true,
      replaces: ['KC_DB_PASSWORD'],
      requiresEmpty: ['extraEnv'],
    },
    notes: [
      "`database.username` must be empty, or the container gets two variables of the same name. This chart's `extraEnv` is a string.",
      'If you revoke the password after a leak, [this StatefulSet needs your help](../../docs/operations/leaked-passwords.md#application-passwords).',
    ],
  },
  {
    title: 'Mastodon',
    name: 'mastodon',
    source: '`mastodon/helm-charts`',
    version: '1.0.2',
    rotation: ROTATION.zeroDowntime,
    recipe: {
      engine: 'postgresql',
      example: { postgresql: { hostname: POSTGRES_HOST, database: 'app' } },
      credentials: (secret) => ({
        postgresql: {
          existingSecret: secret,
          existingSecretKeys: { username: 'username', password: 'password' },
        },
      }),
      setsUsername: true,
      replaces: ['DB_PASS'],
      requiresEmpty: ['postgresql.readReplica.hostname'],
    },
    notes: [
      'The chart prepares the database in a `pre-install` hook, so create the Login before you install the chart. `check` reminds you of that. The Sidekiq pods stop before the new ones start, which delays background jobs for a moment.',
    ],
  },
  {
    title: 'Mattermost',
    name: 'mattermost-team-edition',
    source: '`mattermost/mattermost-helm`',
    version: '6.6.96',
    rotation: 'No downtime with a patch, and **a lockout** without it',
    savedPassword: {
      place: 'the table Configurations',
      image: /(^|\/)mattermost-(team|enterprise)-edition$/,
      variables: ['MM_CONFIG'],
      overrides: [{ name: 'MM_SQLSETTINGS_DATASOURCE', sameAs: 'MM_CONFIG', prefix: 'postgres' }],
    },
    notes: [
      'The chart builds the URL in `MM_CONFIG` from its values and accepts no existing Secret, so both variables need a patch. In a post-renderer, set their `valueFrom.secretKeyRef` to the key `uri` of the Secret of the Login.',
    ],
  },
  {
    title: 'MLflow',
    name: 'mlflow',
    source: '`community-charts/helm-charts`',
    version: '1.11.5',
    rotation: ROTATION.zeroDowntime,
    recipe: {
      engine: 'postgresql',
      example: {
        backendStore: {
          databaseMigration: true,
          postgres: { enabled: true, host: POSTGRES_HOST, database: 'app' },
        },
      },
      credentials: (secret) => ({
        backendStore: {
          existingDatabaseSecret: { name: secret, usernameKey: 'username', passwordKey: 'password' },
        },
      }),
      setsUsername: true,
      replaces: ['PGPASSWORD', 'MYSQL_PWD'],
      bundledIf: { 'postgresql.enabled': true, 'mysql.enabled': true },
    },
  },
  {
    title: 'n8n',
    name: 'n8n',
    source: '`n8n-io/n8n-hosting`',
    version: '1.11.0',
    rotation: ROTATION.zeroDowntime,
    recipe: {
      engine: 'postgresql',
      example: { database: { host: POSTGRES_HOST, database: 'app' } },
      credentials: (secret) => ({ database: { passwordSecret: { name: secret, key: 'password' } } }),
      setsUsername: false,
      replaces: ['DB_POSTGRESDB_PASSWORD'],
      postRendererReason: 'no value makes the chart take the username from a Secret',
      usernamePatch: { variable: 'DB_POSTGRESDB_USER', deployments: ['n8n-main', 'n8n-worker'] },
    },
    notes: [
      'The patch is for the release `n8n`. If you enable the webhook processors, repeat it for their Deployment.',
    ],
  },
  {
    title: 'NetBox',
    name: 'netbox',
    source: '`netbox-community/netbox-chart`',
    version: '8.3.61',
    rotation: ROTATION.zeroDowntime,
    recipe: {
      engine: 'postgresql',
      example: { postgresql: { enabled: false }, externalDatabase: { host: POSTGRES_HOST, database: 'app' } },
      credentials: (secret) => ({
        externalDatabase: { existingSecretName: secret, existingSecretKey: 'password' },
        extraConfig: [{ secret: { secretName: secret, items: [{ key: 'user.yaml', path: 'user.yaml' }] } }],
      }),
      setsUsername: true,
      secretData: { 'user.yaml': 'DATABASES: {default: {USER: "{username}"}}' },
      replaces: ['db_password'],
      bundledIf: { 'postgresql.enabled': true },
      requiresEmpty: ['extraConfig'],
    },
    notes: ['The chart writes the username into a settings file, and `user.yaml` overrides it.'],
  },
  {
    title: 'Nextcloud',
    name: 'nextcloud',
    source: '`nextcloud/helm`',
    version: '9.2.4',
    rotation: ROTATION.restart,
    recipe: {
      engine: 'postgresql',
      example: {
        internalDatabase: { enabled: false },
        externalDatabase: { enabled: true, type: 'postgresql', host: POSTGRES_HOST, database: 'app' },
      },
      credentials: (secret) => ({
        externalDatabase: {
          existingSecret: {
            enabled: true,
            secretName: secret,
            usernameKey: 'username',
            passwordKey: 'password',
          },
        },
        nextcloud: {
          extraEnv: [
            variable('NC_dbuser', secret, 'username'),
            variable('NC_dbpassword', secret, 'password'),
          ],
        },
      }),
      setsUsername: true,
      replaces: ['POSTGRES_PASSWORD', 'MYSQL_PASSWORD'],
      bundledIf: { 'postgresql.enabled': true, 'mariadb.enabled': true },
      requiresEmpty: [
        'nextcloud.extraEnv',
        'externalDatabase.existingSecret.hostKey',
        'externalDatabase.existingSecret.databaseKey',
      ],
    },
    savedPassword: {
      place: 'config.php',
      image: /(^|\/)nextcloud$/,
      variables: ['POSTGRES_PASSWORD', 'MYSQL_PASSWORD'],
      overrides: [
        { name: 'NC_dbuser', key: 'username' },
        { name: 'NC_dbpassword', key: 'password' },
      ],
    },
  },
  {
    title: 'SonarQube',
    name: 'sonarqube',
    source: '`SonarSource/helm-chart-sonarqube`',
    version: '2026.5.0',
    rotation: ROTATION.restart,
    recipe: {
      engine: 'postgresql',
      example: { jdbcOverwrite: { enabled: true, jdbcUrl: `jdbc:postgresql://${POSTGRES_HOST}/app` } },
      credentials: (secret) => ({
        jdbcOverwrite: { jdbcSecretName: secret, jdbcSecretPasswordKey: 'password' },
        env: [variable('SONAR_JDBC_USERNAME', secret, 'username')],
      }),
      setsUsername: true,
      replaces: ['SONAR_JDBC_PASSWORD'],
      bundledIf: { 'postgresql.enabled': true },
      requiresEmpty: ['env'],
    },
    notes: ['The chart puts the username into a ConfigMap, and a variable of the container overrides it.'],
  },
  {
    title: 'Synapse',
    name: 'matrix-synapse',
    source: '`ananace/charts`, `matrix-synapse`',
    version: '3.12.30',
    rotation: 'Failed connections until the new pod is ready',
    recipe: {
      engine: 'postgresql',
      example: {
        postgresql: { enabled: false },
        externalPostgresql: { host: POSTGRES_HOST, database: 'app', username: 'app' },
      },
      credentials: (secret) => ({
        externalPostgresql: { existingSecret: secret, existingSecretPasswordKey: 'password' },
      }),
      setsUsername: false,
      replaces: ['POSTGRES_PASSWORD', 'config.yaml'],
      bundledIf: { 'postgresql.enabled': true },
    },
    notes: [
      'The chart writes the username into a file that no variable overrides. [Keep one account](../../docs/applications/logins-and-rotation.md#use-a-single-account): give the entry `users: 1`, and list only `main.app` in the Login. Synapse also needs a database with the locale `C`, which you must create yourself.',
    ],
  },
  {
    title: 'Zabbix',
    name: 'zabbix',
    source: '`zabbix-community/helm-zabbix`',
    version: '7.0.12',
    rotation: 'A restart of the server',
    recipe: {
      engine: 'postgresql',
      example: { postgresql: { enabled: false } },
      credentials: (secret) => ({
        postgresAccess: { existingSecretName: secret, secretUserKey: 'username' },
      }),
      setsUsername: true,
      replaces: ['POSTGRES_PASSWORD', 'PGPASSWORD'],
      bundledIf: { 'postgresql.enabled': true },
      postRendererReason: 'these values also make the chart read the host, port and database from the Secret',
    },
  },
]

export const CHARTS = [...BITNAMI_CHARTS, ...OTHER_CHARTS].toSorted((a, b) =>
  a.title.localeCompare(b.title, 'en'),
)
