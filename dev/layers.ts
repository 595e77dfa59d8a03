/**
 * The layers of `src/`, from the bottom up, and what each may import besides itself. `npm run lint` checks every import.
 *
 * A name is a folder or a file in `src/`, or a package. A final `*` stands for any text. A file belongs to the layer
 * with the longest name that matches it.
 */
const BASE = 'core k8s formats #digests'
const ACCOUNTS = `${BASE} definitions credentials`
const HANDLERS = `${ACCOUNTS} engines auth hono hono/*`
const PLATFORM = 'platform/accounts platform/sync platform/trust-anchor'
const CONTROLLER = 'core k8s node:* hono prom-client'
const DATABASE = 'core operator/account-set.ts operator/database.ts'
const RESOURCES = 'core k8s logins/login.ts operator/account-set.ts'
const INSPECTION = `${RESOURCES} ${ACCOUNTS} engines handlers logins platform/accounts`
const LOCAL = `${ACCOUNTS} client config k8s/node-* node sandbox version.ts node:* yaml`
export const ANYTHING = '*'

export const LAYERS: Readonly<Record<string, string>> = {
  'version.ts': '',
  core: '',
  k8s: 'core',
  'k8s/node-*': 'core k8s node:* @kubernetes/* yaml',
  formats: 'core #digests @noble/* bcryptjs',
  'formats/node-*': 'core formats node:*',

  // The mint service. It also runs in a worker, so it needs nothing that only Node has.
  auth: 'core k8s jose jose/*',
  engines: BASE,
  definitions: `${BASE} @bufbuild/*`,
  credentials: `${BASE} definitions engines`,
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
  client: 'core',
  ui: 'core client hono hono/*',
  kubectl: 'core client k8s k8s/node-* version.ts node:* ws',
  controller: `${CONTROLLER} version.ts @kubernetes/*`,
  'logins/login.ts': 'croner',
  logins: `${CONTROLLER} logins/login.ts controller client engines version.ts @kubernetes/* croner`,

  // The operator. Only its servers log in to a database, and nothing below `operator/kubernetes` calls Kubernetes.
  'operator/account-set.ts': 'core',
  'operator/database.ts': 'core operator/account-set.ts',
  'operator/servers': `${DATABASE} formats credentials node:* pg mysql2 mysql2/*`,
  'operator/admin-secret': `${DATABASE} operator/servers k8s node:*`,
  'operator/converge': `${DATABASE} operator/servers credentials node:util`,
  'operator/connections': `${DATABASE} operator/servers operator/admin-secret operator/converge node:*`,
  'operator/kubernetes': `${DATABASE} operator/servers operator/admin-secret credentials k8s controller node:*`,
  'operator/reconcile': `${DATABASE} operator/servers operator/admin-secret operator/kubernetes credentials k8s controller node:*`,
  operator: `${DATABASE} operator/admin-secret operator/kubernetes operator/reconcile controller hono`,

  sandbox: 'core k8s immutable-json-patch',

  // The mint service on Node.
  node: `${HANDLERS} handlers ${PLATFORM} platform platform/sync/routes config services.ts k8s/node-* kubectl node:* @hono/* prom-client ws`,

  // What the commands share: objects from files, and objects from a cluster.
  manifests: 'core k8s k8s/node-* engines operator/account-set.ts node:* @bufbuild/* yaml',
  cluster: `${RESOURCES} k8s/node-* config controller @kubernetes/*`,

  // The table of public Helm charts.
  charts: 'core',

  // The commands. Of these, only `import` and `rotate-admin` log in to a database.
  check: `${INSPECTION} charts manifests operator/servers operator/admin-secret node:path`,
  doctor: `${INSPECTION} check manifests operator/admin-secret cluster config kubectl node platform/sync node:net @kubernetes/*`,
  import: `${RESOURCES} ${DATABASE} charts client controller formats operator/converge pg yaml operator/servers operator/admin-secret k8s/node-* cluster engines formats manifests kubectl logins node:* @kubernetes/*`,
  rotate: `${RESOURCES} client controller kubectl logins`,
  'rotate-admin': `${DATABASE} k8s controller credentials formats logins operator/servers operator/admin-secret operator/connections node:util`,
  'platform/jobs': `${ACCOUNTS} ${PLATFORM} platform platform/conversion`,
  'local-server': `${LOCAL} handlers app.ts services.ts`,
  demo: `${LOCAL} local-server kubectl`,

  // The command line only parses. It takes the types of each command's options from the command.
  cli: 'core k8s cluster import rotate kubectl operator/account-set.ts version.ts node:util commander',

  // The entries, and the files that connect each command to this process.
  'cli/run': ANYTHING,
  'cli.ts': ANYTHING,
  'node.ts': ANYTHING,
  'worker.ts': ANYTHING,
}
