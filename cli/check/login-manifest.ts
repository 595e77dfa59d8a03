/** Parses a Login manifest and reports the problems that do not depend on other objects. */

import { findScheduleProblem } from '../../controllers/logins/schedule.ts'
import { type Json, textAt } from '../../src/core/json.ts'
import { NAMED, read } from '../../src/core/shape.ts'
import { LOGIN_SPEC, LOGIN_STATUS } from '../shared/k8s/generated/login-shapes.ts'
import { findLabelProblems } from '../shared/manifests/crd/metadata.ts'
import { findRejections } from '../shared/manifests/crd/validate.ts'
import { hasPlaceholder, mayEqual } from '../shared/manifests/placeholder.ts'
import { distinct } from '../shared/manifests/sentences.ts'
import { asFinished } from './draft/draft.ts'
import { mayBeSame, readNamespace } from './namespaces.ts'
import { invalid } from './outcome.ts'

/**
 * Whether the object is meant as a mintonce Login, because other projects have that kind too. The APIService's group
 * and an empty `apiVersion` also match, so that the check can report the mistake.
 */
export const isLogin = (object: Json): boolean =>
  object.kind === 'Login' &&
  /^((delivery\.)?credentials\.cozystack\.io(\/|$)|$)/.test(textAt(object, 'apiVersion') ?? '')

/** A manifest with its defaults filled in. An undefined namespace could be any. */
export function readLogin(object: Json, { known, placeholders, isPatch } = asFinished(object)) {
  const { metadata, spec } = read({ metadata: NAMED, spec: LOGIN_SPEC }, object)
  const namespace = readNamespace(object)
  const rejections = findRejections('Login', known, isPatch)
  return {
    object,
    spec,
    name: metadata.name,
    namespace,
    accounts: spec.credentials.names,
    accountNamespace: spec.credentials.namespace || namespace,
    secretName: spec.secret.name || metadata.name,
    data: toStringMap(spec.secret.data),
    labels: toStringMap(spec.secret.labels),
    annotations: toStringMap(spec.secret.annotations),
    placeholders,
    problems: invalid(rejections.length > 0 ? rejections : findUnworkable(known)),
  }
}
export type LoginManifest = ReturnType<typeof readLogin>

/** Converts a map's values to strings. Like the API server, it drops a key whose value is null. */
function toStringMap(map: Json): Record<string, string> {
  const entries = Object.entries(map).filter(([, text]) => text !== null)
  return Object.fromEntries(entries.map(([key, text]) => [key, read(String, text)]))
}

/** What the API server accepts, but the Login controller cannot use. */
function findUnworkable(login: Json): readonly string[] {
  const { secret, rotation } = read(LOGIN_SPEC, login.spec)
  const { schedule, timeZone } = rotation
  return distinct([...findLabelProblems('spec.secret', secret), findScheduleProblem({ schedule, timeZone })])
}

/** Whether an account's `deliverTo` can be this Login. */
export function isNamedBy(login: LoginManifest, deliverTo: string): boolean {
  if (hasPlaceholder(deliverTo)) return true
  const [namespace, name] = deliverTo.split('/')
  return name !== undefined && mayEqual(name, login.name) && mayBeSame(login.namespace, namespace)
}

export const fullName = ({ namespace, name }: LoginManifest, fallback?: string): string =>
  [namespace ?? fallback, name].filter(Boolean).join('/')

/** For a Login that was read from a cluster: it has rotated, and the Login controller only warns about the next rotation. */
export function isClearedByController({ object }: LoginManifest): boolean {
  const { metadata, status } = read({ metadata: { generation: Number }, status: LOGIN_STATUS }, object)
  const rotatable = status.conditions.find(({ type }) => type === 'Rotatable')
  const hasRotated = (status.active.revision ?? 0) > 1
  const isWarning = rotatable?.status === 'Unknown' && rotatable.reason !== 'NotChecked'
  return hasRotated && isWarning && rotatable.observedGeneration === metadata.generation
}
