/** All that `import` knows when it writes the folder and prints the steps. */
import type { ServerSpec } from '../operator/account-set.ts'
import type { Endpoint } from '../operator/database.ts'
import type { Client, CredentialVariable } from './cluster/clients.ts'
import type { Workload } from './cluster/workloads.ts'
import type { Application, Plan } from './plan.ts'

export interface Proposal extends Plan {
  /** The AccountSet's. */
  readonly name: string
  readonly namespace: string
  readonly server: ServerSpec
  readonly databases: readonly string[]
  readonly folder: string
  /** The flags that select the cluster. */
  readonly kubectlFlags: readonly string[]
  readonly isInstalled: boolean
  /** How psql can reach the server as the admin user. */
  readonly adminConnection: Pick<Endpoint, 'host' | 'port' | 'username'> & {
    readonly tlsMode: Endpoint['tls']['mode']
    readonly hasCa: boolean
    readonly passwordKey: string | undefined
    readonly pod: ServerPod | undefined
  }
}

/** The server's pod, which has psql. */
export interface ServerPod {
  readonly namespace: string
  /** For `kubectl exec`, such as `svc/NAME`. */
  readonly resource: string
  /** The server's port in that pod. */
  readonly port: number
}

export const credentialsOf = ({ name }: Proposal, application: Application): readonly [string, string] => [
  `${name}.${application.name}-a`,
  `${name}.${application.name}-b`,
]

/** The keys that every Login writes. */
const USUAL_KEYS: Readonly<Record<string, string>> = { '{username}': 'username', '{password}': 'password' }

/** For each template of the application's variables, its key in the Login's Secret. */
function keysOf({ clients }: Application): ReadonlyMap<string, string> {
  const keys = new Map(Object.entries(USUAL_KEYS))
  for (const { name, template } of clients.flatMap(({ variables }) => variables)) {
    if (keys.has(template)) continue
    const key = name.replace(/\W/g, '_').toUpperCase()
    keys.set(template, [...keys.values()].includes(key) ? `${key}_${keys.size}` : key)
  }
  return keys
}

export const dataOf = (application: Application): Readonly<Record<string, string>> =>
  Object.fromEntries(
    [...keysOf(application)].flatMap(([template, key]) => (template in USUAL_KEYS ? [] : [[key, template]])),
  )

/** A variable, and where it comes from after the patch. */
interface Redirection extends Pick<CredentialVariable, 'container' | 'name'> {
  readonly secretKeyRef: { readonly name: string; readonly key: string }
}

/** One patch for each workload, even if it has several users. */
export interface Patch {
  readonly workload: Workload
  /** Within the folder. */
  readonly file: string
  readonly redirections: readonly Redirection[]
}

export function patchesOf({ applications }: Plan): readonly Patch[] {
  const all = applications.flatMap((application) => {
    const keys = keysOf(application)
    const redirect = ({ workload, variables }: Client) =>
      variables.map(({ container, name, template }) => {
        const secretKeyRef = { name: application.login, key: keys.get(template) ?? '' }
        return { workload, redirection: { container, name, secretKeyRef } }
      })
    return application.clients.flatMap(redirect)
  })
  return [...Map.groupBy(all, ({ workload }) => workload)].map(([workload, own]) => ({
    workload,
    file: `patches/${workload.namespace}.${workload.kind}.${workload.name}.yaml`,
    redirections: own.map(({ redirection }) => redirection),
  }))
}

/** The applications that keep their user. Until the last step, their Logins must leave its present password alone. */
export const applicationsKeepingUser = ({ retirements }: Plan): readonly Application[] =>
  retirements.flatMap((retirement) => (retirement.by === 'rotation' ? retirement.application : []))
