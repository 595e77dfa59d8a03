/** The questions that a mint, the condition Applied and `definition check` ask about operators. */
import type { Failure } from '../core/failure.ts'
import { own } from '../core/json.ts'
import { cutBytes, encodeData } from '../core/text.ts'
import type { Format, NamedFormat } from '../formats/format.ts'
import { formats } from '../formats/index.ts'
import type { Secret } from '../k8s/objects.ts'
import { clickhouse } from './clickhouse.ts'
import { cloudNativePg } from './cloudnative-pg.ts'
import { type Engine, type Objects, type Stored, unknown, type Verdict } from './engine.ts'
import { mariadb } from './mariadb.ts'
import { perconaMongodb } from './percona-mongodb.ts'

/** A new engine is a file, a line here, and a rule in deploy/base/rbac/engines.yaml. */
export const ENGINES: readonly Engine[] = [cloudNativePg, mariadb, perconaMongodb, clickhouse]

/** If several objects read the Secret, the worst verdict counts. */
const WORST_FIRST = ['Failed', 'Pending', 'Unreadable', 'NotReported', 'Applied', 'NotPermitted']

export async function judge(
  stored: Stored,
  objects: Objects & { readonly failures: readonly Failure[] },
): Promise<Verdict & { readonly engine?: string }> {
  if (stored.value === '') return unknown('NoPassword', 'no password has been minted yet')
  const verdicts = await Promise.all(
    ENGINES.map(async ({ name, judge }) =>
      (await judge(stored, objects)).map((verdict) => ({ ...verdict, engine: name })),
    ),
  )
  const [worst] = [...verdicts.flat(), ...objects.failures.map(unreadable)].sort(
    (a, b) => WORST_FIRST.indexOf(a.reason) - WORST_FIRST.indexOf(b.reason),
  )
  if (worst === undefined)
    return unknown('NotReported', 'no operator that reports passwords reads this Secret')
  return worst.reason === 'Failed' ? { ...worst, message: redacted(worst.message, stored.value) } : worst
}

const unreadable = ({ reason }: Failure): Verdict =>
  reason === 'kube_forbidden'
    ? unknown(
        'NotPermitted',
        "mintonce may not read the operators' objects: bind the ClusterRole mintonce:engines to it",
      )
    : unknown('Unreadable', `the operators' objects could not be read (${reason})`)

/**
 * An operator may quote the statement that failed, with this value or an earlier one. Unlike `k8s/redact.ts`, this hides
 * no fragments: viewers read the result, and a gap in a word that they know would show them part of the value.
 */
const redacted = (words: string, value: string): string =>
  cutBytes(
    words
      .replaceAll(value, '***')
      .replaceAll(encodeData(value), '***')
      .replace(/SCRAM-SHA-256\$[^\s'"]+|[A-Za-z0-9]{32,}/g, '***')
      .replace(/\p{Cc}+/gu, ' '),
    1024,
  )

/**
 * Why the engine would never create this user, if the Secret's format or labels identify the engine. The names are from
 * PostgreSQL's `RoleId` and `IsReservedName`, and CloudNativePG's `IsRoleReserved`. The last also lists `postgres`, but
 * a Cluster can read that password through `superuserSecret`.
 */
export function refusedByEngine(username: string, format: NamedFormat, labels: unknown): string | undefined {
  const isCloudNativePg = own(labels, 'cnpg.io/reload') !== undefined
  const isPostgres = isCloudNativePg || format === formats.get('scram-sha-256')
  const reserved = (by: string) =>
    `the username ${JSON.stringify(username)} is reserved by ${by}: choose another name`
  if (isPostgres && /^(pg_|public$|none$)/.test(username)) return reserved('PostgreSQL')
  if (isCloudNativePg && /^(cnpg_|streaming_replica$)/.test(username)) return reserved('CloudNativePG')
  return undefined
}

/** An operator notices a mint by its label. It would take the value of any other format for the password itself. */
const OPERATORS = [
  { name: 'CloudNativePG', label: 'cnpg.io/reload', format: 'scram-sha-256' },
  { name: 'mariadb-operator', label: 'k8s.mariadb.com/watch', format: 'mysql-native' },
]
const FLUX_LABEL = 'reconcile.fluxcd.io/watch'

export function formatObstacle({ metadata }: Secret, format: Format) {
  const operator = OPERATORS.find(({ label }) => own(metadata.labels, label) !== undefined)
  if (operator && format.name !== operator.format && !format.storesPlaintext) {
    return {
      why: `it has the label ${operator.label}, and ${operator.name} cannot check a password against a ${format.name} hash`,
      advice: `use the format ${operator.format}`,
    }
  }
  return undefined
}

export function engineWarnings(
  { type, data, metadata }: Secret,
  {
    format,
    key,
    isHtpasswd,
  }: {
    readonly format: Format
    readonly username: string
    readonly key: string
    readonly isHtpasswd: boolean
  },
): readonly string[] {
  const hasOperator = [FLUX_LABEL, ...OPERATORS.map(({ label }) => label)].some(
    (label) => own(metadata.labels, label) !== undefined,
  )
  const unaware = hasOperator ? undefined : OPERATORS.find((each) => each.format === format.name)
  return [
    type === 'kubernetes.io/basic-auth' &&
      ['bcrypt', 'apr1', 'sha512-crypt'].includes(format.name) &&
      !hasOperator &&
      `Traefik takes the password in a ${type} Secret for plaintext, so the stored hash itself would log in: for a web server, use the type Opaque and the annotation credentials.cozystack.io/htpasswd-key`,
    isHtpasswd &&
      Object.keys(data ?? {}).some((each) => each !== key) &&
      `the Secret has keys other than ${key}, and Traefik accepts exactly one`,
    unaware &&
      `if ${unaware.name} reads this Secret, it notices a mint or revoke only with the label ${unaware.label}: "true"`,
  ].filter((message) => typeof message === 'string')
}
