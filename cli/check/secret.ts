/** Checks Secrets that declare themselves, and the objects that write them. */
import { collect, type Finding, finding, withReason } from '../../src/core/finding.ts'
import { type Json, own, textAt } from '../../src/core/json.ts'
import { readDeclaration, warningsAbout } from '../../src/credentials/find/declared-by-secret.ts'
import { credentialNamedBy, SECRET_SUFFIX } from '../../src/credentials/naming.ts'
import { findAddressProblem, warnOfPasswordOption } from '../../src/credentials/secret/address.ts'
import { readMaxTtl } from '../../src/credentials/secret/expiry-time.ts'
import { readTls } from '../../src/credentials/secret/tls.ts'
import { teamCredential } from '../../src/credentials/team/names.ts'
import { readTeam } from '../../src/credentials/team/secrets.ts'
import { findFormatMismatch, rejectedByEngine } from '../../src/engines/index.ts'
import type { Secret } from '../../src/k8s/objects.ts'
import { findTargets } from '../../src/k8s/secret-writers.ts'
import { distinct } from '../shared/manifests/sentences.ts'
import { findDeliverToProblem } from './consent.ts'
import { asFinished } from './draft/draft.ts'
import { knowsStorage, knowsUser } from './draft/secret.ts'
import { compareWithOperators, describeUnknownReaders } from './engine-objects.ts'
import type { Input } from './input.ts'
import { readNamespace } from './namespaces.ts'
import { failed, type Outcome } from './outcome.ts'
import { entriesAt, findSyntaxProblems, toSecret } from './secret-manifest.ts'

const SUFFIXED =
  'if kustomize has added the ending, leave out nameSuffix, and set disableNameSuffixHash in a secretGenerator'

export function checkSecret(object: Json, input: Input, draft = asFinished(object)): Outcome {
  const unreadable = findSyntaxProblems(draft.known)
  if (unreadable.length > 0 || draft.isPatch) return failed(unreadable)
  const judged = toSecret(draft.known)
  // Other objects find the Secret by its name as it is written, also if that has a placeholder.
  const name = textAt(object, 'metadata', 'name') ?? ''
  const secret = { ...judged, metadata: { ...judged.metadata, name } }
  // Such a Secret was read from a cluster. It declares nothing, because its AccountSet does.
  const team = readTeam(secret)
  if (team) return { problems: [], summary: `credential ${teamCredential(team)} (team)`, warnings: [] }
  const declared = readDeclaration(judged)
  if (!declared.ok)
    return failed(
      [...declared.problems, name.includes(`${SECRET_SUFFIX}-`) && SUFFIXED].map((each) =>
        withReason('NotDeclared', each),
      ),
    )

  const { username, format, key } = declared.value
  const isComparable = knowsStorage(draft)
  const mismatch = isComparable && findFormatMismatch(secret, format)
  const undoing = findUndoing(draft.known, secret, key)
  const problem =
    (isComparable &&
      withReason('ReservedUsername', rejectedByEngine(username, format, secret.metadata.labels))) ||
    (secret.immutable === true &&
      finding(
        'Immutable',
        'it is immutable',
        'remove "immutable", so that the mint service can update it',
      )) ||
    (mismatch && finding('WrongFormat', mismatch.why, mismatch.advice)) ||
    (undoing &&
      finding(
        'PasswordInManifest',
        'applying the manifest again would discard the minted password',
        undoing,
      )) ||
    withReason(
      'Invalid',
      readMaxTtl(secret).problem || findAddressProblem(secret) || readTls(secret).problems[0],
    ) ||
    findDeliverToProblem(secret, input)
  if (problem) return failed([problem])
  const credential = `credential ${credentialNamedBy(name) ?? name}`
  const ofAnnotations = collect([
    ...findUnknown(secret),
    withReason('PasswordInAddress', warnOfPasswordOption(secret)),
  ])
  if (!isComparable) return { problems: [], summary: credential, warnings: ofAnnotations }

  const { problems, warnings } = compareWithOperators(
    // A placeholder for the user matches the user of any operator's object.
    { ...declared.value, username: knowsUser(draft) ? username : '$USER', secret, format: format.name },
    input,
    warningsAbout(secret, declared.value),
  )
  if (problems.length > 0) return failed(problems)
  const user = knowsUser(draft) ? JSON.stringify(username) : 'unknown'
  const summary = `${credential}, user ${user}, format ${format.name}, key ${key}`
  return {
    problems: [],
    summary: distinct([summary, describeUnknownReaders(secret, input)]).join('; '),
    warnings: collect([...ofAnnotations, ...warnings]),
  }
}

const PREFIX = 'credentials.cozystack.io/'
const DECLARING = [
  'format',
  'username',
  'key',
  'template',
  'htpasswd-key',
  'max-ttl',
  'deliver-to',
  'address',
  'tls-mode',
  'tls-ca',
  'require-reason',
]
const RECORDING = ['origin', 'history', 'at', 'by', 'person']
/** The operator writes these for `spec.server.tunnel`. */
const OF_TUNNEL = ['tunnel', 'tunnel-address', 'tunnel-tls-mode', 'tunnel-tls-ca']
const KNOWN = [...DECLARING, ...RECORDING, ...OF_TUNNEL]

/**
 * Warns about unknown annotations with mintonce's prefix. A misspelt `template` would write the bare value, and a
 * misspelt `max-ttl` would limit nothing.
 */
const findUnknown = ({ metadata }: Secret): readonly Finding[] =>
  Object.keys(metadata.annotations ?? {})
    .filter((key) => key.startsWith(PREFIX) && !KNOWN.includes(key.slice(PREFIX.length)))
    .map((key) =>
      finding(
        'UnknownAnnotation',
        `the annotation ${JSON.stringify(key)} is ignored: the known ones end in ${DECLARING.join(', ')}`,
      ),
    )

/**
 * Returns the fix for a manifest that would discard the minted password when it is applied again. kubectl apply takes a
 * bare `data:` as "delete every key". `data: {}` and a bare `stringData:` do no harm.
 */
function findUndoing(object: Json, { data, metadata }: Secret, key: string): string | undefined {
  if (object.data === null) return 'remove the empty "data:" line'
  // A Secret with a UID was read from a cluster, and holds what was minted.
  if (own(data, key) === undefined || metadata.uid !== undefined) return undefined
  const isOnlyKey = own(object.data, key) !== undefined && entriesAt(object, 'data').length === 1
  return `remove the key ${key}${isOnlyKey ? ' and the "data:" line' : ''}`
}

const findAccountTargets = (object: Json) =>
  findTargets(object).filter(({ name }) => name.endsWith(SECRET_SUFFIX))

export const writesAccountSecret = (object: Json): boolean => findAccountTargets(object).length > 0

/** Checks an object that writes account Secrets, such as an ExternalSecret. */
export function checkWriter(object: Json, input: Input): Outcome {
  const [problems, warnings]: [Finding[], Finding[]] = [[], []]
  for (const { name, mergedKeys } of findAccountTargets(object)) {
    const secret = input.secrets(name, readNamespace(object), 1)[0]?.object
    const declared = secret && readDeclaration(toSecret(secret))
    const key = declared?.ok ? declared.value.key : 'password'
    const keys = mergedKeys?.(secret)
    const target = `Secret ${JSON.stringify(name)}`
    if (!keys)
      problems.push(
        finding(
          'OtherWriter',
          `it would own ${target}, and overwrite every minted or revoked password`,
          'declare that Secret in a plain manifest, which holds no password',
        ),
      )
    else if (keys.includes(key))
      problems.push(
        finding(
          'OtherWriter',
          `it would overwrite every minted or revoked password in ${target}`,
          `remove the key ${key}`,
        ),
      )
    else
      warnings.push(
        finding('OtherWriter', `it writes to ${target}`, `make sure that it never sets the key ${key}`),
      )
  }
  return { problems, warnings }
}
