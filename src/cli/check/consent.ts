/** Checks that an account Secret and its Login reference each other. */
import { textAt } from '../../core/json.ts'
import { ACCOUNT_SET_LABEL } from '../../core/labels.ts'
import { credentialNamedBy, SECRET_SUFFIX } from '../../credentials/naming.ts'
import { DELIVER_TO, isLoginName, readDeliverTo } from '../../credentials/secret/consent.ts'
import type { Sentence } from '../../engines/engine.ts'
import type { Secret } from '../../k8s/objects.ts'
import { mayEqual } from '../shared/manifests/placeholder.ts'
import { quote } from '../shared/manifests/sentences.ts'
import { holdsAdoptedPassword } from './account-set-manifest.ts'
import type { Input } from './input.ts'
import { fullName, isNamedBy, type LoginManifest } from './login-manifest.ts'
import { mayBeSame, readNamespace } from './namespaces.ts'
import { belongsToTeam, toSecret } from './secret-manifest.ts'

/** The problem of one of a Login's accounts, if its Secret is in the input. */
export function findConsentProblem(login: LoginManifest, account: string, input: Input): Sentence {
  const secrets = input.secrets(account + SECRET_SUFFIX, login.accountNamespace)
  const isOfTeam =
    secrets.some(({ object }) => belongsToTeam(toSecret(object))) ||
    input.declaredTeams(account, login.accountNamespace, 1).length > 0
  if (isOfTeam)
    return `${account} belongs to a team, whose passwords are for people and expire: add an entry with "deliverTo: ${fullName(login, 'NAMESPACE')}" to spec.accounts of the AccountSet, and name its Credentials here`
  const named = secrets.map(({ object }) => textAt(object, 'metadata', 'annotations', DELIVER_TO) ?? '')
  if (named.length === 0 || named.some((deliverTo) => isNamedBy(login, deliverTo))) return undefined
  const secret = `Secret "${account}${SECRET_SUFFIX}"`
  // The operator would undo a change of the annotation.
  const accountSet = textAt(secrets[0]?.object, 'metadata', 'labels', ACCOUNT_SET_LABEL)
  if (accountSet)
    return `${secret} does not name this Login: use another account, or set its deliverTo to ${fullName(login, 'NAMESPACE')} in AccountSet ${quote(accountSet)}`
  const annotation = `the annotation "${DELIVER_TO}: ${fullName(login, 'NAMESPACE')}"`
  return named[0]
    ? `${secret} names Login ${quote(named[0])}, not this one: use another account, or set ${annotation}`
    : `${secret} does not name this Login: add ${annotation} to it`
}

/** The problem of an account Secret's annotation deliver-to, if it has one. */
export function findDeliverToProblem(secret: Secret, input: Input): Sentence {
  const deliverTo = readDeliverTo(secret)
  if (deliverTo === undefined) return undefined
  const annotation = `the annotation ${DELIVER_TO}`
  if (!isLoginName(deliverTo))
    return `${annotation} must be the NAMESPACE/NAME of a Login, not ${quote(deliverTo)}: correct or remove it`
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
  return `${annotation} names Login "${deliverTo}", which does not list this account: ${advice}, or ${otherwise}`
}
