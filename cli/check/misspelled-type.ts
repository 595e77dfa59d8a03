/** Detects a typo in `kind` or `apiVersion` that would make the checks skip an object as unrelated. */

import type { Finding } from '../../src/core/finding.ts'
import { at, type Json, textAt } from '../../src/core/json.ts'
import { ACCOUNT_SET_API_VERSION } from '../../src/k8s/crds/account-set.ts'
import { editDistance } from '../shared/edit-distance.ts'
import { hasPlaceholder } from '../shared/manifests/placeholder.ts'
import { isAccountSet } from './account-set-manifest.ts'
import { findIntendedKind, groupOf } from './kinds.ts'
import { isLogin } from './login-manifest.ts'
import { invalidField } from './outcome.ts'

const [OUR_GROUP = ''] = ACCOUNT_SET_API_VERSION.split('/')
const API_SERVICE_GROUP = 'credentials.cozystack.io'

const OUR_KINDS = ['AccountSet', 'Login'] as const

/**
 * Matches the core group, Cozystack's groups and guesses at ours. A Login in any other group may belong to another
 * project.
 */
const LIKELY_MISTAKES = /^$|cozystack\.io$|mintonce/

/** The other kinds in which to detect typos. No other kind in these groups has a similar name. */
const OTHER_KINDS = [
  { kind: 'Secret', group: '' },
  { kind: 'ApplicationDefinition', group: 'cozystack.io' },
  { kind: 'CredentialTemplate', group: 'cozystack.io' },
  { kind: 'HelmRelease', group: 'helm.toolkit.fluxcd.io' },
] as const

const MAX_TYPOS = 2

export const isSimilar = (written: string, correct: string): boolean =>
  editDistance(written.toLowerCase(), correct.toLowerCase()) <= MAX_TYPOS

export function findTypeProblem(object: Json): Finding | undefined {
  // Their own checks report a wrong version.
  if (isAccountSet(object) || isLogin(object)) return undefined
  if (['kind', 'apiVersion'].some((field) => hasPlaceholder(textAt(object, field)))) return undefined
  const ours = findOurKind(object)
  if (ours !== undefined && ours === object.kind)
    return invalidField('apiVersion', `must be ${ACCOUNT_SET_API_VERSION}`)
  const intended = ours ?? findIntendedKind(object) ?? findOtherKind(object)
  if (intended !== undefined) return invalidField('kind', `must be ${intended}`)
  return hasOurGroup(object) ? invalidField('kind', 'must be AccountSet or Login') : undefined
}

/** Whether `apiVersion` has mintonce's group or a misspelling of it, with or without a version. */
const hasOurGroup = (object: Json): boolean =>
  isSimilar(textAt(object, 'apiVersion')?.split('/')[0] ?? '', OUR_GROUP)

function findOurKind(object: Json): string | undefined {
  const written = textAt(object, 'kind') ?? ''
  const similar = OUR_KINDS.find((kind) => isSimilar(written, kind))
  if (!similar) return undefined
  const group = groupOf(object)
  const isMeant =
    hasOurGroup(object) ||
    group === API_SERVICE_GROUP ||
    at(object, 'spec', 'server', 'adminSecret') !== undefined ||
    (written === similar && LIKELY_MISTAKES.test(group))
  return isMeant ? similar : undefined
}

function findOtherKind(object: Json): string | undefined {
  const written = textAt(object, 'kind') ?? ''
  return OTHER_KINDS.find(
    ({ kind, group }) => group === groupOf(object) && written !== kind && isSimilar(written, kind),
  )?.kind
}
