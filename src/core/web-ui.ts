/** What the page and the servers that show it agree on. */

/** The server writes these into the page's HTML. They hold no secret. */
export interface PageSettings {
  /** The API group of Credentials. */
  readonly group: string
  /** The namespace to open first. Undefined means all of them. */
  readonly namespace?: string | undefined
  readonly caller:
    | { readonly from: 'proxy' }
    | { readonly from: 'kubeconfig'; readonly context: string }
    | { readonly from: 'sandbox'; readonly users: readonly SandboxUser[] }
}

interface SandboxUser {
  readonly token: string
  readonly label: string
}

/** The bundled page. `dev/page-files.ts` builds it from `src/ui`. */
export interface PageFiles {
  readonly script: string
  readonly style: string
  readonly icon: string
}

/** The API of Logins and AccountSets. The function does not serve it, so the hosted page shows neither. */
export const DELIVERY_API = 'delivery.credentials.cozystack.io/v1alpha1'
