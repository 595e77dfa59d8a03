/**
 * Queries about database operators, used by minting, the Applied condition and `mintonce check`. To support another
 * operator, add a file and a line here.
 */

import type { Failure } from '../core/failure.ts'
import { type Finding, type Maybe, type Remark, remark, withReason } from '../core/finding.ts'
import { own } from '../core/json.ts'
import { ACCOUNT_SET_LABEL } from '../core/labels.ts'
import { tidy } from '../core/text.ts'
import type { Format, NamedFormat } from '../formats/format.ts'
import { formats } from '../formats/index.ts'
import type { Secret } from '../k8s/objects.ts'
import { accountSet } from './account-set.ts'
import { clickhouse } from './clickhouse.ts'
import { cloudNativePg } from './cloudnative-pg.ts'
import {
  type DeclaredSecret,
  type Engine,
  type EngineOperator,
  type EngineVerdict,
  type Objects,
  type Stored,
  unknown,
  type Watcher,
} from './engine.ts'
import { envoyGateway } from './envoy-gateway.ts'
import { firstStart } from './first-start.ts'
import { ingressNginx } from './ingress-nginx.ts'
import { mariadb } from './mariadb.ts'
import { percona } from './percona.ts'
import { perconaPostgresql } from './percona-postgresql.ts'
import { providerSql } from './provider-sql.ts'
import { rabbitmq } from './rabbitmq.ts'
import { strimzi } from './strimzi.ts'
import { traefik } from './traefik.ts'
import { workloads } from './workloads.ts'

/**
 * The operators that the Applied condition consults. A new one needs a file, an entry here and, if `judge` lists
 * objects, a rule in deploy/base/rbac/engines.yaml.
 */
export const ENGINES: readonly Engine[] = [cloudNativePg, mariadb, percona, clickhouse, accountSet]
export const OPERATORS: readonly EngineOperator[] = [
  ...ENGINES,
  perconaPostgresql,
  providerSql,
  rabbitmq,
  strimzi,
  traefik,
  envoyGateway,
  ingressNginx,
  firstStart,
  workloads,
]

const WATCHERS = OPERATORS.flatMap(({ watches }) => watches ?? [])
/** The label with which Flux passes a change of a Secret on to a chart. */
const FLUX_LABEL = 'reconcile.fluxcd.io/watch'

/** The order in which verdicts take precedence if several objects read the Secret. A final verdict precedes them all. */
const WORST_FIRST = [
  'Failed',
  'Stale',
  'Pending',
  'Unreadable',
  'NotReported',
  'UnlistedReplicas',
  'Applied',
  'NotPermitted',
]
const rank = ({ reason, isFinal }: EngineVerdict): number => (isFinal ? -1 : WORST_FIRST.indexOf(reason))

export async function judge(
  stored: Stored,
  objects: Objects & { readonly failures: readonly Failure[] },
): Promise<EngineVerdict & { readonly engine?: string }> {
  // An AccountSet is the only consumer of its Secrets, and it also reports on a user without a password.
  const isOfAccountSet = stored.accountSet !== undefined
  if (stored.value === '' && !isOfAccountSet) return unknown('NoPassword', 'no password has been minted yet')
  const verdicts = await Promise.all(
    (isOfAccountSet ? [accountSet] : ENGINES).map(async ({ name, judge }) =>
      (await judge(stored, objects)).map((verdict) => ({ ...verdict, engine: name })),
    ),
  )
  const [worst] = [...verdicts.flat(), ...objects.failures.map(unreadable)].sort((a, b) => rank(a) - rank(b))
  if (worst === undefined)
    return unknown('NotReported', 'no operator that reports passwords reads this Secret')
  if (worst.status === 'True' && stored.doubt) return unknown('NotReported', stored.doubt)
  const { message, blocker } = worst
  return { ...worst, message: tidy(message), ...(blocker && { blocker: tidy(blocker) }) }
}

const unreadable = ({ reason }: Failure): EngineVerdict =>
  reason === 'kube_forbidden'
    ? unknown(
        'NotPermitted',
        "mintonce may not read the operators' objects: bind the ClusterRole mintonce:engines to it",
      )
    : unknown('Unreadable', `the operators' objects could not be read (${reason})`)

/** Why the engine would never create this user, if the Secret's format or labels identify the engine. */
export function rejectedByEngine(username: string, format: NamedFormat, labels: unknown): Remark | undefined {
  const builtIn = formats.get(format.name) === format ? format.name : ''
  for (const { reservedBy, watches } of OPERATORS) {
    const by = reservedBy?.(
      username,
      builtIn,
      watches !== undefined && own(labels, watches.label) !== undefined,
    )
    if (by)
      return remark(`the username ${JSON.stringify(username)} is reserved by ${by}`, 'choose another name')
  }
  return undefined
}

/** The operator whose label the Secret has. */
export const findWatcher = ({ metadata }: Secret) =>
  WATCHERS.find(({ label }) => own(metadata.labels, label) !== undefined)

/**
 * Returns why the operator that watches the Secret cannot use this format, and what to do. It would take a hash of any
 * format but its own for the password itself.
 */
export function findFormatMismatch(secret: Secret, format: Format) {
  const watcher = findWatcher(secret)
  if (!watcher || format.name === watcher.format || format.storesPlaintext) return undefined
  return {
    why: `it has the label ${watcher.label}, and ${watcher.operator} cannot check a password against a ${format.name} hash`,
    advice: `use the format ${watcher.format}`,
  }
}

export function engineWarnings(
  secret: Secret,
  declared: Omit<DeclaredSecret, 'secret' | 'format'> & { readonly format: Format },
): readonly Finding[] {
  const account = { ...declared, secret, format: declared.format.name }
  const isWatched =
    findWatcher(secret) !== undefined ||
    [FLUX_LABEL, ACCOUNT_SET_LABEL].some((label) => own(secret.metadata.labels, label) !== undefined)
  return OPERATORS.flatMap(({ warnings, watches }) => [
    ...(warnings?.(account, isWatched) ?? []).map((warning) => withReason('EngineWarning', warning)),
    !isWatched && watches?.format === account.format && askForLabel(watches),
    watches && findWrongLabel(secret, watches),
  ]).flatMap((found) => found || [])
}

function findWrongLabel({ metadata }: Secret, { operator, label, needsTrue }: Watcher): Maybe<Finding> {
  const value = own(metadata.labels, label)
  if (!needsTrue || value === undefined || value === 'true') return undefined
  const message = `${operator} does not see this Secret, because its label has the value ${JSON.stringify(value ?? '')}`
  return { reason: 'WrongLabel', message, remedy: `set the label ${label}: "true"`, label }
}

export const askForLabel = ({ operator, label }: Watcher): Finding => ({
  reason: 'MissingLabel',
  message: `if ${operator} reads this Secret, it detects password changes only with the label ${label}: "true"`,
  label,
})
