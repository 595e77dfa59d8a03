/**
 * The layers of `src/`, from the bottom up, and what each may import besides itself. `npm run lint` checks every import.
 *
 * A name is a folder or a file in `src/`, or a package. A final `*` stands for any text. A file belongs to the layer
 * with the longest name that matches it.
 */
const BASE = 'core k8s formats #digests'
/** The ConfigMap of a block, which the plugin writes and the mint service reads. */
const BLOCK = 'credentials/team/block.ts'
/** The response types of the API. The npm package publishes this file, so it imports nothing. */
const API = 'client/api.ts'
const ACCOUNTS = `${BASE} definitions credentials ${BLOCK}`
const HANDLERS = `${ACCOUNTS} engines auth hono hono/*`
const PLATFORM = 'platform/accounts platform/sync platform/trust-anchor'
const CONTROLLER = 'core k8s k8s/client node:* hono prom-client'
/** The interface through which the operator manages a server. It does not depend on a driver. */
const DATABASE_TYPES = ['database', 'endpoint', 'desired-user', 'results'].map(
  (name) => `databases/${name}.ts`,
)
const DATABASE = `core k8s/crds ${DATABASE_TYPES.join(' ')}`
const RESOURCES = 'core k8s k8s/crds'
const INSPECTION = `${RESOURCES} ${ACCOUNTS} engines handlers controllers/logins platform/accounts`
const LOCAL = `${ACCOUNTS} client config k8s/node-* node sandbox version.ts node:* yaml`
export const ANYTHING = '*'

export const LAYERS: Readonly<Record<string, string>> = {
  'version.ts': '',
  core: 'hono/utils/*',
  [API]: '',
  k8s: 'core',
  'k8s/crds': 'core',
  'k8s/node-*': 'core k8s version.ts node:* @exodus/* @kubernetes/* yaml',
  'k8s/client': `${RESOURCES} version.ts node:string_decoder @kubernetes/*`,
  formats: 'core #digests @noble/* bcryptjs',
  'formats/node-*': 'core formats node:*',

  // The mint service. It also runs in a worker, so it needs nothing that only Node has.
  auth: 'core k8s jose jose/*',
  engines: `${BASE} ${API} k8s/crds`,
  definitions: `${BASE} version.ts @bufbuild/*`,
  [BLOCK]: 'core #digests',
  credentials: `${BASE} ${API} ${BLOCK} definitions engines`,
  handlers: `${HANDLERS} #web-ui-files`,
  'platform/accounts': `${ACCOUNTS} engines`,
  'platform/sync': `${ACCOUNTS} platform/accounts`,
  'platform/trust-anchor': `${ACCOUNTS} platform/accounts node:crypto`,
  'platform/conversion': `${ACCOUNTS} platform/accounts platform/sync`,
  platform: `${HANDLERS} handlers ${PLATFORM}`,
  'platform/sync/routes': `${HANDLERS} handlers ${PLATFORM} platform`,
  config: `${ACCOUNTS} auth platform/trust-anchor`,
  'services.ts': `${HANDLERS} handlers ${PLATFORM} platform config version.ts`,
  'app.ts': `${HANDLERS} handlers platform platform/sync/routes`,

  // Callers of the mint service's API. They import none of its code.
  client: `core ${API}`,
  ui: 'core client k8s/crds hono hono/*',
  kubectl: `core client k8s k8s/crds k8s/node-* ${BLOCK} version.ts node:* ws`,
  'controllers/runtime': `${CONTROLLER} @kubernetes/*`,
  'controllers/logins': `${CONTROLLER} k8s/crds controllers/runtime client engines version.ts @kubernetes/* croner`,

  // The operator. Only `databases` logs in to a server, and nothing below `controllers/operator/kubernetes` calls Kubernetes.
  ...Object.fromEntries(DATABASE_TYPES.map((file) => [file, DATABASE])),
  databases: `${DATABASE} formats credentials node:* pg mysql2 mysql2/*`,
  'databases/admin-secret': `${DATABASE} databases k8s node:*`,
  'controllers/operator/converge': `${DATABASE} databases credentials node:process node:util`,
  'controllers/operator/connections': `${DATABASE} databases databases/admin-secret controllers/operator/converge node:*`,
  'controllers/operator/kubernetes': `${DATABASE} databases databases/admin-secret credentials k8s k8s/client controllers/runtime node:*`,
  'controllers/operator/reconcile': `${DATABASE} databases databases/admin-secret controllers/operator/kubernetes credentials k8s k8s/client controllers/runtime node:*`,
  'controllers/operator': `${DATABASE} databases/admin-secret controllers/operator/kubernetes controllers/operator/reconcile k8s/client controllers/runtime hono`,

  sandbox: 'core k8s immutable-json-patch',

  // The mint service on Node.
  node: `${HANDLERS} handlers ${PLATFORM} platform platform/sync/routes config services.ts k8s/node-* kubectl node:* @hono/* prom-client ws`,

  // What the commands share: objects from files, and objects from a cluster.
  'cli/shared/manifests': 'core k8s k8s/node-* engines k8s/crds node:* @bufbuild/* yaml',
  'cli/shared/cluster': `${RESOURCES} k8s/node-* config k8s/client @kubernetes/*`,

  // The table of public Helm charts.
  'cli/shared/charts': 'core',

  // The commands. Of these, only `import` and `rotate-admin` log in to a user's database.
  'cli/access': `${RESOURCES} ${BLOCK} credentials client kubectl cli/shared/cluster @kubernetes/*`,
  'cli/check': `${INSPECTION} cli/shared/charts cli/shared/manifests databases databases/admin-secret node:path`,
  'cli/doctor': `${INSPECTION} client cli/check cli/shared/manifests databases/admin-secret cli/shared/cluster config kubectl node platform/sync node:net @kubernetes/*`,
  'cli/import': `${RESOURCES} ${DATABASE} cli/shared/charts client kubectl k8s/client formats controllers/operator/converge pg yaml databases databases/admin-secret k8s/node-* cli/shared/cluster engines cli/shared/manifests controllers/logins node:* @kubernetes/*`,
  'cli/rotate': `${RESOURCES} client k8s/client kubectl controllers/logins`,
  'cli/rotate-admin': `${DATABASE} k8s k8s/client credentials formats controllers/logins databases databases/admin-secret controllers/operator/connections controllers/operator/reconcile node:util`,
  'platform/jobs': `${ACCOUNTS} ${PLATFORM} platform platform/conversion`,
  'cli/local-server/manifests':
    'core definitions credentials client sandbox cli/check cli/shared/manifests node:*',
  'cli/local-server': `${LOCAL} handlers app.ts services.ts platform platform/accounts platform/sync kubectl cli/local-server/manifests`,
  'cli/local-server/database': `${LOCAL} app.ts cli/local-server k8s/crds controllers/logins controllers/operator controllers/operator/connections controllers/operator/kubernetes databases pg`,
  'cli/demo': `${LOCAL} cli/local-server cli/local-server/database kubectl`,

  // The command line only parses. It takes the types of each command's options from the command.
  cli: 'core k8s cli/shared/cluster cli/import cli/rotate kubectl k8s/crds version.ts node:util commander',

  // The entries, and the files that connect each command to this process.
  'cli/run': ANYTHING,
  'cli.ts': ANYTHING,
  'node.ts': ANYTHING,
  'worker.ts': ANYTHING,
  'cloudflare-workers.d.ts': '',
}
