/** The Login resource, as defined in `deploy/logins/crd.yaml`. */
import type { LoginCondition, LoginSpec, LoginStatus, WorkloadRestart } from './generated/login.ts'
import type { CustomResource } from './resource.ts'

export type * from './generated/login.ts'

export const GROUP = 'delivery.credentials.cozystack.io'
export const LOGINS = { group: GROUP, version: 'v1alpha1', plural: 'logins' } as const
export const LOGIN_API_VERSION = `${GROUP}/${LOGINS.version}` as const

/** Names a Login, a Credential or a Secret. */
export interface Name {
  readonly namespace: string
  readonly name: string
}

export type Login = CustomResource<LoginSpec, LoginStatus>

export const fullName = ({ namespace, name }: Name): string => `${namespace}/${name}`

export const isSameName = (one: Name, other: Name): boolean =>
  one.namespace === other.namespace && one.name === other.name

export const secretName = ({ metadata, spec }: Login): string => spec.secret?.name ?? metadata.name

export const accountNames = ({ metadata, spec: { credentials } }: Login): readonly Name[] =>
  credentials.names.map((name) => ({ namespace: credentials.namespace ?? metadata.namespace, name }))

export const rotationRequest = ({ spec }: Login): string => String(spec.rotation?.request ?? '')

export const findCondition = ({ status }: Login, wanted: LoginCondition['type']) =>
  status?.conditions?.find(({ type }) => type === wanted)

export const readyCondition = (login: Login) => findCondition(login, 'Ready')

/** Whether the Login waits for an account whose password it retires, and not for the one that it delivers. */
export const isRevoking = ({ status }: Login): boolean =>
  status?.retiring?.some(({ name }) => status.waitingFor === `credential/${name}`) === true

/** The workloads that have no ready pod after a password change. Only version 0.8.0 sets `wasServing` to false. */
export const listDownWorkloads = (restarts: readonly WorkloadRestart[] = []): readonly string[] =>
  restarts.filter(({ wasServing, hasReadyPod }) => wasServing && !hasReadyPod).map(({ workload }) => workload)

/** The Login's Secret. */
export const secretOf = (login: Login): Name => ({
  namespace: login.metadata.namespace,
  name: secretName(login),
})
