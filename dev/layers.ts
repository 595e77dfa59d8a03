/** The imports that `npm run lint` rejects, besides import cycles, which Biome finds. */
export interface Rule {
  /** What the rule protects, and what to do instead. */
  readonly why: string
  /** Globs of the files to which the rule applies. As in the next field, a leading `!` makes an exception. */
  readonly files: readonly string[]
  /** Globs of files, from the root of the repository, and of packages. */
  readonly mustNotImport: readonly string[]
}

const ONLY_ON_NODE = '{src/node.ts,src/node/**,src/*/node-*}'
const BUILT_IN = '{node:*,node:*/*}'
const TOOLS = '{dev,test,bench}/**'

export const RULES: readonly Rule[] = [
  {
    why: 'Imports run from cli to controllers to src: move the code to src, or take it as an argument',
    files: ['src/**'],
    mustNotImport: ['{controllers,cli}/**', TOOLS],
  },
  {
    why: 'Imports run from cli to controllers to src: move the code to controllers, or take it as an argument',
    files: ['controllers/**'],
    mustNotImport: ['cli/**', TOOLS],
  },
  {
    why: 'A worker has no Node.js: move the code to src/node or a file named node-*, and take it as an argument',
    // workerd has the X509Certificate of node:crypto.
    files: ['src/**', `!${ONLY_ON_NODE}`, '!src/platform/trust-anchor/x509.ts'],
    mustNotImport: [BUILT_IN, ONLY_ON_NODE, '@hono/node-server', '@kubernetes/**'],
  },
  {
    why: 'The errors of a driver quote SQL, which can contain a verifier: use the clients in controllers/databases',
    // The demo queries only its own temporary server.
    files: ['**', '!controllers/databases/**', '!cli/local-server/database/query.ts'],
    mustNotImport: ['{pg,mysql2}', '{pg,mysql2}/**'],
  },
  {
    why: 'A planner only decides, so that tests can try every state: return a step, and let the caller perform it',
    files: [
      'controllers/logins/plan/**',
      'controllers/operator/converge/plan*.ts',
      'src/platform/sync/plan.ts',
    ],
    mustNotImport: [
      BUILT_IN,
      '!node:util',
      'src/k8s/{adapter,call,kube,send}.ts',
      'src/client/{call,exchange}.ts',
      'controllers/{k8s,runtime}/**',
      'controllers/logins/reconcile/**',
      'controllers/operator/{connections,kubernetes}/**',
      'controllers/databases/*/client.ts',
    ],
  },
  {
    why: 'A client knows the mint service only through its API: use src/client, or move shared code to src/core',
    files: ['src/{client,ui}/**', 'controllers/logins/**', 'cli/kubectl/**'],
    mustNotImport: [
      'src/{app,services,node,worker}.ts',
      'src/{auth,config,credentials,definitions,formats,handlers,platform}/**',
      // The plugin writes the ConfigMap of a block, and the mint service reads it.
      '!src/credentials/team/block.ts',
    ],
  },
]
