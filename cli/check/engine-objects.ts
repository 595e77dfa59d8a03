/** Compares a self-declared Secret with the objects in the same input that reference it. The rules are in `src/engines`. */
import {
  collect,
  type Finding,
  finding,
  type Maybe,
  prefix,
  type Remark,
  remark,
  withReason,
} from '../../src/core/finding.ts'
import { own } from '../../src/core/json.ts'
import { ACCOUNT_SET_LABEL } from '../../src/core/labels.ts'
import { credentialNamedBy, SECRET_SUFFIX } from '../../src/credentials/naming.ts'
import { type DeclaredSecret, findMismatch, type Reference, type Sentence } from '../../src/engines/engine.ts'
import { askForLabel, findWatcher, OPERATORS } from '../../src/engines/index.ts'
import { keyOf } from '../../src/engines/lookup.ts'
import { HASH_CANNOT_LOG_IN } from '../../src/engines/workloads.ts'
import type { Secret } from '../../src/k8s/objects.ts'
import { hasPlaceholder, mayEqual } from '../shared/manifests/placeholder.ts'
import type { Located } from './entry.ts'
import { FEW, type Input } from './input.ts'
import { readNamespace } from './namespaces.ts'
import type { Outcome } from './outcome.ts'

/** The usernames whose references to look up. Undefined stands for a reference that names no user. */
type Users = readonly (string | undefined)[]

type ReferenceProblem = Pick<Reference, 'problem' | 'warning'>

/**
 * Compares an account with the objects that reference its Secret. `guesses` are the warnings of the mint service, which
 * sees only the Secret.
 */
export function compareWithOperators(
  account: DeclaredSecret,
  input: Input,
  guesses: readonly Finding[],
): Outcome {
  const { secret } = account
  const written = findReferences(account, input)
  const references = input.isLive ? written : written.map((each) => resolvePlaceholders(each, account))
  const servers = references.filter(({ client }) => !client)
  const isRead = servers.length > 0
  const hasServer = isRead || findWatcher(secret) !== undefined

  // The input shows which operator reads the Secret, so the labels of the others do not matter.
  const otherOperators = OPERATORS.filter((other) => !servers.some(({ operator }) => operator === other))
  const needless = isRead ? otherOperators.flatMap(({ watches }) => watches?.label ?? []) : []
  const missingLabels = servers.map(({ operator: { watches } }) => {
    const lacksLabel = watches && own(secret.metadata.labels, watches.label) === undefined
    return lacksLabel && askForLabel(watches)
  })
  const findings = references.map((reference) => ({
    where: reference.where,
    ...(reference.client
      ? compareClient(reference, account, hasServer)
      : { problem: findMismatch(reference, account), warning: reference.warning }),
  }))
  return {
    problems: collect([
      ...findings.map(
        ({ where, problem }) => problem && withReason('UnusableReference', prefix(where, problem)),
      ),
      ...findMisnamings(account, input, isRead),
    ]),
    warnings: collect([
      ...guesses.filter(({ reason, label = '' }) => reason !== 'MissingLabel' || !needless.includes(label)),
      ...findings.map(
        ({ where, warning }) => warning && withReason('RiskyReference', prefix(where, warning)),
      ),
      ...missingLabels,
      ...(isRead ? [] : findHints(account, input)),
    ]),
  }
}

/** The fields that reference the account Secret, with the findings of their engines for this account. */
function findReferences(account: DeclaredSecret, input: Input): readonly Located[] {
  const { secret } = account
  return input.references(secret.metadata.name, readNamespace(secret)).flatMap((reference) => {
    const { examine, where, operator, entry } = reference
    if (!examine) return [reference]
    const list = (kind: string) => input.list(operator, kind)
    return examine({ account, list, now: Date.now() }).map((each) => ({ ...each, where, operator, entry }))
  })
}

/** Assumes that a placeholder for the user or the key, on either side, will get the right value. */
function resolvePlaceholders(reference: Located, account: DeclaredSecret): Located {
  const { username, key, client, warning } = reference
  const mayBeSameUser = username !== undefined && mayEqual(username, account.username)
  const hasOwnPlaceholder = hasPlaceholder(username) || hasPlaceholder(key)
  return {
    ...reference,
    ...(mayBeSameUser && { username: account.username }),
    ...(hasPlaceholder(key) && !client && { key: account.key }),
    warning: warning || (hasOwnPlaceholder && remark('still has a placeholder, which was not checked')),
  }
}

/** The references to missing Secrets that were meant for this account. */
function findMisnamings(
  { secret, username }: DeclaredSecret,
  input: Input,
  isRead: boolean,
): readonly Finding[] {
  const { name } = secret.metadata
  const namespace = readNamespace(secret)
  // In a cluster, another namespace belongs to another application.
  const anywhere = input.isLive ? namespace : undefined
  // A placeholder may become the other one's namespace.
  const isCertain = (reference: Located) =>
    reference.namespace === namespace || ![reference.namespace, namespace].some(hasPlaceholder)
  function describe(missing: string, scope: string | undefined, users: Users, problem: Remark) {
    const references = users.flatMap((user) => input.dangling(keyOf(missing, user), scope, FEW))
    return references
      .filter(isCertain)
      .map(({ where }) => prefix(where, { ...problem, reason: 'WrongSecretName' }))
  }
  const thisOrNoUser = [username, undefined]

  const elsewhere = describe(
    name,
    anywhere,
    thisOrNoUser,
    remark('cannot read a Secret in another namespace'),
  )
  const shortened = describe(
    credentialNamedBy(name) ?? name,
    anywhere,
    isRead ? [username] : thisOrNoUser,
    remark(`must name "${name}", with its ending`),
  )
  if (isRead) return [...elsewhere, ...shortened]

  const unprefixed = withoutPrefixes(name).flatMap((missing) => {
    const problem = remark(
      `names "${missing}", but the Secret is "${name}"`,
      "kustomize's namePrefix does not change this field, so patch it or add a nameReference",
    )
    return describe(missing, namespace, thisOrNoUser, problem)
  })
  return [...elsewhere, ...shortened, ...unprefixed]
}

/** The names that an account Secret could have had before it got a prefix. */
const withoutPrefixes = (name: string): readonly string[] =>
  Array.from({ length: name.length - SECRET_SUFFIX.length - 1 }, (_, index) => name.slice(index + 1)).filter(
    (rest) => credentialNamedBy(rest) !== undefined,
  )

/** Suggests how to connect a Secret that no operator reads, such as through a field that is for the same user. */
function findHints(account: DeclaredSecret, input: Input): readonly Maybe<Finding>[] {
  const { username, format, secret } = account
  // mintonce's own operator reads it. A user of the same name in another object belongs to another database.
  if (own(secret.metadata.labels, ACCOUNT_SET_LABEL) !== undefined) return []
  const forUser = input.users(keyOf(username, format), readNamespace(secret), FEW)
  return [
    ...forUser.map(({ where }) =>
      finding('NotReferenced', `${where} is for this user, but does not name this Secret`),
    ),
    ...OPERATORS.flatMap(({ hints }) => hints?.(account) ?? []).map((hint) =>
      withReason('NotReferenced', hint),
    ),
  ]
}

/** Names the objects of unknown kinds that mention the Secret, because an "ok" result does not cover them. */
export function describeUnknownReaders(secret: Secret, input: Input): Sentence {
  const readers = input.unknownReaders(secret.metadata.name, readNamespace(secret), FEW)
  const names = readers.map(({ kind, name, apiVersion }) => `${kind} ${JSON.stringify(name)} (${apiVersion})`)
  return (
    names.length > 0 &&
    `not checked against ${names.join(' and ')}, whose kind mintonce does not know: test that minting and revoking take effect`
  )
}

const STARTS_EARLY =
  'lets the pod start before the first mint, and a server without its file may let everybody in'

function compareClient(
  { client, key, optional, warning }: Reference,
  account: DeclaredSecret,
  hasServer: boolean,
): ReferenceProblem {
  if (key !== undefined && key !== account.key) {
    const isMissing = own(account.secret.data, key) === undefined
    return {
      warning:
        isMissing &&
        remark(`reads the key ${JSON.stringify(key)}, which the Secret lacks: minting writes ${account.key}`),
    }
  }
  if (account.isTemplated && (key === undefined || optional))
    return {
      warning: warning || remark(STARTS_EARLY, `name the key ${account.key} in items, without "optional"`),
    }
  const isFileForServer = (account.isHtpasswd || account.isTemplated) && client === 'likely'
  if (account.format === 'plaintext' || isFileForServer) return { warning }
  // A pod may be the server itself, or want only the username from a whole Secret.
  return client === 'certain' || (hasServer && key !== undefined)
    ? { problem: remark('reads the stored hash', HASH_CANNOT_LOG_IN) }
    : { warning: remark('gets the stored hash, which only a server can use', HASH_CANNOT_LOG_IN) }
}
