/** Definitions shared by the web UI and the servers that serve it. */
import { BLOCK_LABEL } from './labels.ts'

/** The settings that the server writes into the HTML of the web UI. They contain no secrets. */
export interface WebUiSettings {
  /** The API group of Credentials. */
  readonly group: string
  /** The namespace to open first. Undefined means all of them. */
  readonly namespace?: string | undefined
  readonly caller:
    | { readonly from: 'proxy' }
    | LocalCaller
    | { readonly from: 'sandbox'; readonly users: readonly SandboxUser[] }
}

/** The user of `mintonce ui`. With `--server`, a kubeconfig is optional, and provides only Logins and AccountSets. */
export type LocalCaller =
  | { readonly from: 'kubeconfig'; readonly context: string }
  | { readonly from: 'server'; readonly url: string; readonly context: string | undefined }

interface SandboxUser {
  readonly token: string
  readonly label: string
}

/** The bundled web UI. `dev/web-ui-files.ts` builds it from `src/ui`. */
export interface WebUiFiles {
  readonly script: string
  readonly style: string
  readonly icon: string
}

/** The API of Logins and AccountSets. The mint service does not serve it, so the hosted web UI shows neither. */
export const DELIVERY_API = 'delivery.credentials.cozystack.io/v1alpha1'

/** Selects the only ConfigMaps that the web UI reads. */
export const BLOCK_SELECTOR = `${BLOCK_LABEL}=true`
