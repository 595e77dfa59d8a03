/** Types that describe a public Helm chart and its application. The table of charts is in `charts.ts`. */
import type { Json } from '../../../src/core/json.ts'

/** The server in the examples of examples/helm-charts/README.md. */
export const POSTGRES_HOST = 'postgres.db.svc'

/** The usual effects of a rotation. examples/helm-charts/README.md defines them. */
export const ROTATION = {
  zeroDowntime: 'No downtime',
  restart: 'A restart',
  restartWithOneReplica: 'No downtime with two replicas, and a restart with one',
  lockout: '**A lockout**',
} as const

/** The keys that lead to a chart's value, joined with dots. */
export type ValuePath = string

export interface Chart {
  /** The heading in examples/helm-charts/README.md. */
  readonly title: string
  /** The `name` in Chart.yaml. Several publishers may use the same one. */
  readonly name: string
  /** Markdown that names the repository. */
  readonly source: string
  /** The version whose source was read. */
  readonly version: string
  /** What a rotation causes, in Markdown. */
  readonly rotation: string
  readonly recipe?: Recipe
  readonly savedPassword?: SavedPassword
  /** The labels of Deployments that get the credentials from another pod when they start, and not from a Secret. */
  readonly indirectClients?: (release: string) => Readonly<Record<string, string>>
  /** Paragraphs of Markdown for examples/helm-charts/README.md. */
  readonly notes?: readonly string[]
}

/** The values that connect a chart to a Login. The chart must name its database, and never default to the username. */
export interface Recipe {
  readonly engine: 'postgresql' | 'mysql'
  /** The values that select the database in a new installation. `import` never writes them. */
  readonly example: Json
  /** The values that change the credentials and nothing else, for the name of the Login's Secret. */
  readonly credentials: (secret: string) => Json
  /** Whether these values also take the username from the Secret. Two users can then alternate. */
  readonly setsUsername: boolean
  /** Additional keys for the Login's `spec.secret.data`. */
  readonly secretData?: Readonly<Record<string, string>>
  /** The variables and the names of mounted files whose password these values replace. */
  readonly replaces: readonly string[]
  /** The values that show that the release runs its own database server. One match is enough. */
  readonly bundledIf?: Readonly<Record<ValuePath, boolean | string>>
  /**
   * Values that must be unset or empty: each list or block of text that `credentials` sets, because Helm replaces
   * those instead of merging them, and each value that makes `credentials` incomplete or gives them another effect.
   */
  readonly requiresEmpty?: readonly ValuePath[]
  /** Why `import` always uses the post-renderer for this chart, as a clause that follows "because". */
  readonly postRendererReason?: string
  /** For a chart whose values cannot set the username: the variable to patch, and the workloads of an example. */
  readonly usernamePatch?: { readonly variable: string; readonly deployments: readonly string[] }
}

/**
 * Describes an application that copies its credentials at the first start, and then ignores the variables that supplied
 * them.
 */
export interface SavedPassword {
  /** Where it saves them. */
  readonly place: string
  /** Matches the image's repository, without a tag or digest. */
  readonly image: RegExp
  /** The variables that it reads at the first start, each possibly with the suffix `_FILE`. */
  readonly variables: readonly string[]
  /** The variables that make it use the current credentials. Empty if there are none. */
  readonly overrides: readonly Override[]
}

export type Override = { readonly name: string } & (
  | { readonly value: string }
  /** A key of the Login's Secret. */
  | { readonly key: 'username' | 'password' }
  /** Another variable of the container. Its value fits only if it has this prefix. */
  | { readonly sameAs: string; readonly prefix: string }
)
