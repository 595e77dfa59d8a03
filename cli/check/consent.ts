/** Checks that an account and its Login reference each other. */
import { type Finding, finding, type Maybe } from '../../src/core/finding.ts'
import { textAt } from '../../src/core/json.ts'
import { ACCOUNT_SET_LABEL } from '../../src/core/labels.ts'
import { credentialNamedBy, SECRET_SUFFIX } from '../../src/credentials/naming.ts'
import {
  DELIVER_TO,
  findConsentingTemplate,
  isLoginName,
  readDeliverTo,
  readTemplateConsent,
} from '../../src/credentials/secret/consent.ts'
import type { Secret } from '../../src/k8s/objects.ts'
import { metadataOf } from '../shared/manifests/files.ts'
import { mayEqual } from '../shared/manifests/placeholder.ts'
import { quote } from '../shared/manifests/sentences.ts'
import { holdsAdoptedPassword } from './account-set-manifest.ts'
import { FEW, type Input } from './input.ts'
import { fullName, isNamedBy, type LoginManifest } from './login-manifest.ts'
import { mayBeSame, readNamespace } from './namespaces.ts'
import { belongsToTeam, belongsToTemplate, toSecret } from './secret-manifest.ts'

/**
 * The Login that an account names, from its Secret or else from the CredentialTemplate that owns the Secret. Empty if it
 * names none, and undefined if that template is not in the input.
 */
export function findNamedLogin(secret: Secret, input: Input): string | undefined {
  const owner = findConsentingTemplate(secret)
  if (!owner) return readDeliverTo(secret) ?? ''
  const name = credentialNamedBy(secret.metadata.name) ?? owner.name
  const templates = input
    .templatesByName(name, readNamespace(secret), FEW)
    // A manifest has no UID. It stands for the template that applying it would update.
    .map(({ object }) => ({
      ...metadataOf(object.metadata),
      uid: textAt(object, 'metadata', 'uid') ?? owner.uid,
    }))
    .filter(({ uid }) => uid === owner.uid)
  if (templates.length === 0) return undefined
  return templates.map((metadata) => readTemplateConsent(secret, { metadata })).find(Boolean) ?? ''
}

/** The problem of one of a Login's accounts, if its Secret is in the input. */
export function findConsentProblem(login: LoginManifest, account: string, input: Input): Maybe<Finding> {
  const secrets = input
    .secrets(account + SECRET_SUFFIX, login.accountNamespace)
    .map(({ object }) => toSecret(object))
  const isOfTeam =
    secrets.some(belongsToTeam) || input.declaredTeams(account, login.accountNamespace, 1).length > 0
  if (isOfTeam)
    return finding(
      'TeamAccount',
      `${account} belongs to a team, whose passwords are for people and expire`,
      `add an entry with "deliverTo: ${fullName(login, 'NAMESPACE')}" to spec.accounts of the AccountSet, and name its Credentials here`,
    )
  const [first] = secrets
  const named = secrets.map((each) => findNamedLogin(each, input))
  if (!first || named.some((deliverTo) => deliverTo === undefined || isNamedBy(login, deliverTo)))
    return undefined
  const secret = `Secret "${account}${SECRET_SUFFIX}"`
  // The operator would undo a change of the annotation.
  const accountSet = textAt(first.metadata.labels, ACCOUNT_SET_LABEL)
  if (accountSet)
    return finding(
      'NoConsent',
      `${secret} does not name this Login`,
      `use another account, or set its deliverTo to ${fullName(login, 'NAMESPACE')} in AccountSet ${quote(accountSet)}`,
    )
  const annotation = `the annotation "${DELIVER_TO}: ${fullName(login, 'NAMESPACE')}"`
  const [other] = named
  const template = `CredentialTemplate "${account}"`
  const hasTemplate = belongsToTemplate({ ...first })
  if (!other)
    return hasTemplate
      ? finding(
          'NoConsent',
          `${template} does not name this Login`,
          `add ${annotation} to the template, because Cozystack drops it from the Secret`,
        )
      : finding('NoConsent', `${secret} does not name this Login`, `add ${annotation} to it`)
  const isOnTemplate = findConsentingTemplate(first) !== undefined
  const takeOver =
    hasTemplate && !isOnTemplate
      ? `remove the annotation from the Secret and set ${annotation} on ${template}`
      : `set ${annotation}`
  return finding(
    'NoConsent',
    `${isOnTemplate ? template : secret} names Login ${quote(other)}, not this one`,
    `use another account, or ${takeOver}`,
  )
}

/** The problem of an account Secret's annotation deliver-to, if it has one. */
export function findDeliverToProblem(secret: Secret, input: Input): Maybe<Finding> {
  const deliverTo = readDeliverTo(secret)
  if (deliverTo === undefined) return undefined
  const annotation = `the annotation ${DELIVER_TO}`
  if (!isLoginName(deliverTo))
    return finding(
      'Invalid',
      `${annotation} must be the NAMESPACE/NAME of a Login, not ${quote(deliverTo)}`,
      'correct or remove it',
    )
  const account = credentialNamedBy(secret.metadata.name) ?? secret.metadata.name
  const [namespace, name = ''] = deliverTo.split('/')
  const named = input.loginsByName(name, namespace)
  const listing = named.filter(({ accounts }) => accounts.some((listed) => mayEqual(listed, account)))
  const isListed = listing.some(({ accountNamespace }) =>
    mayBeSame(readNamespace(secret), accountNamespace ?? namespace),
  )
  if (named.length === 0 || isListed) return undefined
  if (listing.length === 0 && input.declaredUsers(account, readNamespace(secret)).some(holdsAdoptedPassword))
    return undefined
  const advice =
    listing.length > 0
      ? `set its spec.credentials.namespace to ${readNamespace(secret)}`
      : `add ${account} to its spec.credentials.names`
  const accountSet = textAt(secret.metadata.labels, ACCOUNT_SET_LABEL)
  const otherwise = accountSet
    ? `change the entry in AccountSet ${quote(accountSet)}`
    : 'remove the annotation'
  return finding(
    'NotListed',
    `${annotation} names Login "${deliverTo}", which does not list this account`,
    `${advice}, or ${otherwise}`,
  )
}
