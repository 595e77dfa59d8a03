/** The Login resource, as defined in `deploy/logins/crd.yaml`. */

export const GROUP = 'delivery.credentials.cozystack.io'
export const LOGINS = { group: GROUP, version: 'v1alpha1', plural: 'logins' } as const
export const LOGIN_API_VERSION = `${GROUP}/${LOGINS.version}` as const

/** Names a Login, a Credential or a Secret. */
export interface Name {
  readonly namespace: string
  readonly name: string
}

type Texts = Readonly<Record<string, string>>

export interface Login {
  readonly metadata: Name & {
    readonly uid: string
    readonly generation: number
    readonly resourceVersion: string
  }
  readonly spec: LoginSpec
  readonly status?: LoginStatus
}

export interface LoginSpec {
  readonly credentials: { readonly namespace?: string; readonly names: readonly string[] }
  readonly secret?: {
    readonly name?: string
    readonly type?: string
    readonly labels?: Texts
    readonly annotations?: Texts
    readonly data?: Texts
    /** Where the application's pods have the key ca.crt. */
    readonly caFile?: string
  }
  readonly rotation?: {
    readonly schedule?: string
    readonly timeZone?: string
    readonly suspend?: boolean
    readonly request?: string | number
    readonly skipChecks?: boolean
  }
  readonly restart?: boolean
  readonly overlapSeconds?: number
  readonly settleSeconds?: number
  readonly readyDuringOverlap?: boolean
  readonly standbyLagSeconds?: number
}

export interface LoginStatus {
  readonly observedGeneration: number
  readonly active?: (Name & { readonly id: string; readonly revision: number }) | undefined
  readonly retiring?: readonly (Name & { readonly id: string })[] | undefined
  readonly claim?: (Name & { readonly helper: string }) | undefined
  readonly delivering?: readonly (Name & { readonly id: string })[] | undefined
  readonly observedRequest?: string | undefined
  readonly lastRotationTime?: string | undefined
  readonly nextRotationTime?: string | undefined
  readonly waitingFor?: string | undefined
  readonly conditions?: readonly LoginCondition[]
}

export interface LoginCondition {
  readonly type: 'Ready' | 'Stalled' | 'Rotatable' | 'Degraded'
  readonly status: 'True' | 'False' | 'Unknown'
  readonly reason: string
  readonly message: string
  readonly observedGeneration: number
  readonly lastTransitionTime: string
}

export const fullName = ({ namespace, name }: Name): string => `${namespace}/${name}`

export const secretName = ({ metadata, spec }: Login): string => spec.secret?.name ?? metadata.name

export const accountNames = ({ metadata, spec: { credentials } }: Login): readonly Name[] =>
  credentials.names.map((name) => ({ namespace: credentials.namespace ?? metadata.namespace, name }))

export const rotationRequest = ({ spec }: Login): string => String(spec.rotation?.request ?? '')

export const findCondition = ({ status }: Login, wanted: LoginCondition['type']) =>
  status?.conditions?.find(({ type }) => type === wanted)

export const readyCondition = (login: Login) => findCondition(login, 'Ready')

/** The Login's Secret. */
export const secretOf = (login: Login): Name => ({
  namespace: login.metadata.namespace,
  name: secretName(login),
})
