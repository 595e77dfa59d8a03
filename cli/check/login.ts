/** Checks a Login against the other objects in the input. */

import { linkRollouts } from '../../controllers/logins/consumers/argo-rollouts.ts'
import { ALL_ROLLOUTS } from '../../controllers/logins/consumers/consumers.ts'
import { adviseDualPassword, allowsDualPassword } from '../../controllers/logins/obstacles/fixed-username.ts'
import type { Obstacle } from '../../controllers/logins/obstacles/obstacle.ts'
import { findObstacles } from '../../controllers/logins/obstacles/obstacles.ts'
import { asBlock } from '../../controllers/logins/obstacles/review.ts'
import { findAddressProblem } from '../../controllers/logins/secret/placeholders.ts'
import { CA_KEY } from '../../src/core/client-tls.ts'
import { collect, type Finding, finding, type Maybe, withReason } from '../../src/core/finding.ts'
import { at } from '../../src/core/json.ts'
import { ADDRESS_KEYS, addressTemplates } from '../../src/core/server-address.ts'
import { findTargets } from '../../src/k8s/secret-writers.ts'
import { hasPlaceholder, mayEqual } from '../shared/manifests/placeholder.ts'
import { distinct, quote } from '../shared/manifests/sentences.ts'
import { findDeclarationProblem } from './account-set.ts'
import { findConsentProblem } from './consent.ts'
import { readDeploymentOrder, warnOfLateLogin, warnOfLaterWave } from './deployment-order.ts'
import type { Entry, Located } from './entry.ts'
import { type DeclaredAccount, findAccounts } from './find-accounts.ts'
import { findFixedClients } from './fixed-clients.ts'
import { FEW, type Input } from './input.ts'
import { warnOfContainers, warnOfSavedPasswords } from './login-containers.ts'
import { warnOfEngines } from './login-engines.ts'
import { fullName, isClearedByController, type LoginManifest } from './login-manifest.ts'
import { warnOfTls } from './login-tls.ts'
import { mayBeSame } from './namespaces.ts'
import { failed, type Outcome } from './outcome.ts'
import { warnOfEncodedUsername } from './service-file.ts'
import { checkTableOwner } from './table-owner.ts'

export function checkLogin(login: LoginManifest, input: Input): Outcome {
  if (login.problems.length > 0) return failed(login.problems)
  const { accounts: names, secretName, namespace, spec } = login
  const clients = input.references(secretName, namespace).filter(({ client }) => client)
  const accounts = findAccounts(login, input)
  const keys = findKeys(login, accounts, input)
  const tableOwner = checkTableOwner(login, accounts, input)
  const obstacles = findRotationObstacles(login, accounts, input)
  const fixedClients = findFixedClients(login, accounts, input)
  const isScheduled = spec.rotation.schedule !== '' && !spec.rotation.suspend
  const willRotate = isScheduled && !mayClearObstacles(login)

  const problems = collect([
    ...names.map((account) => findConsentProblem(login, account, input)),
    ...names.map((account) => findDeclarationProblem(login, account, input)),
    ...findAddressProblems(login, accounts),
    ...findConflicts(login, input),
    ...findOtherSources(login, input),
    ...clients.map((client) => findMissingKey(client, keys, accounts)),
    ...tableOwner.problems,
    ...obstacles.map(
      (obstacle) => willRotate && blocksSchedule(obstacle, login, input) && toFinding(asBlock(obstacle)),
    ),
    ...fixedClients.map((obstacle) => obstacle.blocks && willRotate && toFinding(obstacle)),
  ])
  if (problems.length > 0) return failed(problems)

  const credentials = `credential${names.length > 1 ? 's' : ''} ${names.join(' and ')}`
  return {
    problems: [],
    summary: `${credentials}, Secret ${secretName}, keys ${keys.join(', ')}`,
    warnings: collect([
      spec.rotation.schedule && names.length === 1 && warnOfOneAccount(login, accounts, input),
      warnOfLargeRequest(login),
      ...warnOfEncodedUsername(login, accounts),
      ...warnOfEngines(login, input),
      ...warnOfTls(login, accounts[0]?.tls, [...new Set(clients.map(({ entry }) => entry))], input),
      ...tableOwner.warnings,
      ...[...fixedClients, ...obstacles].map(toFinding),
      ...warnOfSavedPasswords(login, keys, input),
      // `doctor` does not read the keys of a cluster's other Secrets, which this check needs.
      ...(input.isLive ? [] : warnOfContainers(login, (key) => mayWrite(key, keys, accounts), input)),
      // In a cluster, the Login exists already.
      ...(input.isLive ? [] : warnOfOrder(login, clients)),
    ]),
  }
}

const toFinding = ({ reason, message, remedy, object }: Obstacle): Finding => ({
  reason,
  message,
  remedy,
  subject: object,
})

/** Whether the obstacle is known to block a scheduled rotation. */
function blocksSchedule({ blocks, reason }: Obstacle, login: LoginManifest, input: Input): boolean {
  // The workload that reads the Secret may be in other files.
  if (reason === 'NoReaders') return blocks && input.isLive
  // An earlier rotation does not clear `NoRestart`.
  return blocks && (reason === 'NoRestart' || !isClearedByController(login))
}

/** Whether a field has a placeholder whose real value could remove the obstacles to a rotation. */
const mayClearObstacles = ({ placeholders }: LoginManifest): boolean =>
  placeholders.some((path) =>
    /^spec\.(restart|overlapSeconds|rotation\.(suspend|skipChecks)|secret\.data)/.test(path),
  )

/**
 * Warns about a `rotation.request` that is not a safe integer. The Login controller reads it from JSON, which rounds
 * it.
 */
function warnOfLargeRequest({ object }: LoginManifest): Maybe<Finding> {
  const request = at(object, 'spec', 'rotation', 'request')
  return (
    typeof request === 'number' &&
    !Number.isSafeInteger(request) &&
    finding(
      'LargeRequest',
      'spec.rotation.request is so large that the Login controller rounds it and may miss a change in its last four digits',
      'use quotes around the next value',
    )
  )
}

/** The keys that `render` in `logins/secret/secret.ts` writes. */
function findKeys(
  { spec, data, secretName, namespace }: LoginManifest,
  [account]: readonly DeclaredAccount[],
  input: Input,
): readonly string[] {
  const ofAddress = Object.keys(addressTemplates(account?.address))
  // A live Secret keeps a former CA while a workload uses it.
  const [secret] = input.isLive ? input.secrets(secretName, namespace, 1) : []
  const ca = account?.hasCa || at(secret?.object, 'data', CA_KEY) !== undefined ? [CA_KEY] : []
  const { type } = spec.secret
  const binding = type.startsWith('servicebinding.io/') || hasPlaceholder(type) ? ['type'] : []
  return distinct(['username', 'password', ...binding, ...ofAddress, ...ca, ...Object.keys(data)])
}

/** Whether the Login may write this key. An account that is not in the input may have an address and a CA. */
const mayWrite = (key: string, keys: readonly string[], [account]: readonly DeclaredAccount[]): boolean =>
  keys.some((written) => mayEqual(written, key)) ||
  (account?.format === undefined && [...ADDRESS_KEYS, CA_KEY].includes(key))

function findMissingKey(
  { where, key, optional }: Located,
  keys: readonly string[],
  accounts: readonly DeclaredAccount[],
): Maybe<Finding> {
  if (!key || optional || mayWrite(key, keys, accounts)) return undefined
  return finding(
    'MissingKey',
    `${where} reads the key ${quote(key)}, which this Login does not write`,
    key === CA_KEY
      ? "set optional: true on that reference, or give the account's clients a CA and a TLS mode that verifies the server"
      : `add it to spec.secret.data, or use one of ${keys.join(', ')}`,
  )
}

/**
 * Checks the Login's templates against each account's address. It skips an account that is not in the input, which may
 * have one.
 */
const findAddressProblems = (
  { data, accounts: names }: LoginManifest,
  accounts: readonly DeclaredAccount[],
): readonly Maybe<Finding>[] =>
  accounts.map(
    ({ format, address }, index) =>
      format !== undefined &&
      withReason('MissingAddress', findAddressProblem(data, names[index] ?? '', address)),
  )

function findConflicts(login: LoginManifest, input: Input): readonly Finding[] {
  // The same Login, or a second copy of its manifest, is not a rival.
  const isRival = ({ name, namespace }: LoginManifest) =>
    name !== login.name || !mayBeSame(namespace, login.namespace)
  const overSecret = input
    .loginsBySecret(login.secretName, login.namespace, FEW)
    .filter(isRival)
    .map((other) =>
      finding(
        'SecretConflict',
        `Login "${fullName(other)}" also writes Secret "${login.secretName}"`,
        'give each Login its own spec.secret.name',
      ),
    )
  const overAccounts = login.accounts.flatMap((account) =>
    input
      .loginsByAccount(account, login.accountNamespace, FEW)
      .map((listing) => listing.login)
      .filter(isRival)
      .map((other) =>
        finding(
          'AccountConflict',
          `Login "${fullName(other)}" also lists ${account}`,
          'give each Login its own accounts',
        ),
      ),
  )
  return [...overSecret, ...overAccounts]
}

/** The other objects that would create the login Secret. */
function findOtherSources({ namespace, secretName }: LoginManifest, input: Input): readonly Maybe<Finding>[] {
  const advice = 'remove that manifest, or choose another spec.secret.name'
  // A Secret with a UID was read from a cluster.
  const hasManifest = input
    .secrets(secretName, namespace)
    .some(({ object }) => at(object, 'metadata', 'uid') === undefined)
  const isOwner = ({ object }: Entry) =>
    findTargets(object).some(({ name, mergedKeys }) => name === secretName && !mergedKeys?.(undefined))
  return [
    hasManifest &&
      finding(
        'SecretInManifests',
        `the input has a manifest of Secret "${secretName}", which the Login controller creates and which must not be in Git`,
        advice,
      ),
    ...input
      .writers(secretName, namespace)
      .filter(isOwner)
      .map(({ kind, name }) =>
        finding(
          'SecretConflict',
          `${kind} ${quote(name)} would own Secret "${secretName}", and overwrite the password`,
          advice,
        ),
      ),
  ]
}

const warnOfOneAccount = (
  login: LoginManifest,
  accounts: readonly DeclaredAccount[],
  input: Input,
): Finding =>
  finding(
    'OneAccount',
    'it has a schedule and only one account, so logins fail during each rotation',
    adviseOnOneAccount(login, accounts, input),
  )

/**
 * Advises how a Login with one account can avoid failed logins. A second user does not help an application with a fixed
 * username.
 */
function adviseOnOneAccount(
  login: LoginManifest,
  accounts: readonly DeclaredAccount[],
  input: Input,
): string {
  const second = accounts.map((account) => ({ ...account, username: `${account.username}-b` }))
  const obstacles = [findRotationObstacles, findFixedClients].flatMap((find) =>
    find(login, [...accounts, ...second], input),
  )
  const hasFixedUsername = obstacles.some(({ reason }) => reason === 'FixedUsername')
  if (!hasFixedUsername) return 'add a second account to spec.credentials.names'
  if (allowsDualPassword(accounts)) return adviseDualPassword(accounts[0]?.username)
  return 'choose a quiet time for it, because an application with a fixed username cannot use two accounts'
}

/** Checks whether a rotation can finish, with the Login controller's own code. */
function findRotationObstacles(
  { namespace, secretName, spec, data, labels, annotations }: LoginManifest,
  accounts: readonly DeclaredAccount[],
  input: Input,
): readonly Obstacle[] {
  const consumersOf = (name: string) =>
    input.workloads(name, namespace).flatMap((entry) => entry.consumers.get(name) ?? [])
  const consumers = linkRollouts(consumersOf(secretName), consumersOf(ALL_ROLLOUTS))
  const obstacles = findObstacles({
    namespace,
    secretName,
    spec: {
      secret: { data, labels, annotations },
      restart: spec.restart ?? true,
      ...(spec.overlapSeconds !== undefined && { overlapSeconds: spec.overlapSeconds }),
      rotation: { skipChecks: spec.rotation.skipChecks ?? false },
    },
    accounts,
    consumers,
    secretMetadata: input.secrets(secretName, namespace, 1)[0]?.object.metadata,
  })
  // Without an account's address, the keys that contain the password are not all known.
  const mayHaveReader =
    consumers.length > 0 ? accounts.some(({ address }) => address === undefined) : !input.hasWorkloads
  const isPushed = input.pushSecrets(secretName, namespace, 1).length > 0 && consumers.length === 0
  return obstacles.filter(({ reason }) => reason !== 'NoReaders' || !mayHaveReader || isPushed)
}

function warnOfOrder({ object }: LoginManifest, clients: readonly Located[]): readonly Maybe<Finding>[] {
  const order = readDeploymentOrder(object)
  return clients
    .filter(({ entry }) => entry.isWorkload)
    .flatMap(({ entry, optional }) => [
      !optional && warnOfLateLogin(entry, order),
      warnOfLaterWave(entry, order),
    ])
}
