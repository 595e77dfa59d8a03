/** Formats a report for a person to read. */
import { toSentence } from '../../core/finding.ts'
import { andMore, shortList } from '../../core/lists.ts'
import { countOf, visible } from '../../core/text.ts'
import { nameSubject } from './export.ts'
import { fitColumns, wrap } from './layout.ts'
import { type Grant, type Password, PERMISSIONS, type Permission, type Report } from './report.ts'

const PROSE_WIDTH = 100
const MAX_NAMES = 3

type Cells = readonly (string | undefined)[]

interface Section {
  readonly title: string
  readonly headings: string
  readonly rows: readonly Cells[]
  readonly remarks?: readonly string[]
}

/** `width` is that of the terminal. Without it, no row is wrapped. */
export function toTable(report: Report, width = Number.POSITIVE_INFINITY): string {
  const toProse = (text: string) => wrap(visible(text), Math.min(width, PROSE_WIDTH) - 2).join('\n  ')
  const format = ({ title, headings, rows, remarks = [] }: Section) => {
    const cells = [headings.split(' '), ...rows].map((row) => row.map((cell) => visible(cell || '-')))
    const none = report.isComplete ? 'None' : 'None in the parts that could be read'
    const table = rows.length > 0 ? [fitColumns(cells, width)] : remarks.length > 0 ? [] : [none]
    return [`${title}:`, ...table, ...remarks.map(toProse)].join('\n')
  }
  const remarks = [
    ...report.warnings.map((warning) => `Warning: ${toSentence(warning)}.`),
    ...report.notes,
    ...(report.isComplete ? [] : [`INCOMPLETE: ${report.gaps.map(({ message }) => message).join('; ')}.`]),
  ]
  return `${[...listSections(report).map(format), remarks.map(toProse).join('\n')].join('\n\n')}\n`
}

function listSections({
  namespace: scope,
  passwords,
  grants,
  blocks,
  endDates,
  otherUsers,
}: Report): readonly Section[] {
  const qualify = (namespace: string, name: string) => (namespace === scope ? name : `${namespace}/${name}`)
  const components = [
    ...new Set(grants.flatMap(({ isKubernetes, subject }) => (isKubernetes ? subject.name : []))),
  ]
  const byHolder = Map.groupBy(
    grants.filter(({ isKubernetes }) => !isKubernetes),
    ({ namespace, binding, subject }) => `${namespace} ${binding} ${subject.kind} ${nameSubject(subject)}`,
  )
  const byServer = Map.groupBy(otherUsers, ({ namespace, accountSet, kind }) =>
    [qualify(namespace, accountSet), kind === 'Stray' ? kind : 'Unmanaged'].join(' '),
  )
  return [
    {
      title: 'Who has a password',
      headings: 'HOLDER ACCOUNT USER ACCESS EXPIRES REASON',
      rows: passwords.map((each) => [
        describeHolder(each),
        qualify(each.namespace, each.team ?? each.credential),
        `${each.username}${each.state === 'MayWork' ? ' (may work)' : ''}`,
        each.access,
        each.expiresAt ?? 'never',
        each.reason,
      ]),
      remarks: [...Map.groupBy(passwords, ({ message }) => message)].flatMap(([message, same]) => {
        const names = same.map(({ namespace, credential }) => qualify(namespace, credential))
        return message ? `${shortList(names, MAX_NAMES)}: ${message}` : []
      }),
    },
    {
      title: 'Who can get one',
      headings: 'SUBJECT CAN NAMESPACE BINDING',
      rows: [...byHolder.values()].map(describeGrants),
      remarks:
        components.length > 0
          ? [`Also ${countOf(components.length, 'component')} of Kubernetes, which -o json and -o csv list.`]
          : [],
    },
    {
      title: 'Who is blocked',
      headings: 'PERSON NAMESPACE BY SINCE REASON',
      rows: blocks.map(({ person, configMap, namespace, by, at, reason }) => [
        person ?? configMap,
        namespace,
        by,
        at,
        reason,
      ]),
    },
    {
      title: 'What has an end date',
      headings: 'NAME KIND ENDS',
      rows: endDates.map(({ namespace, name, kind, notAfter, hasPassed }) => [
        qualify(namespace, name),
        kind,
        `${notAfter}${hasPassed ? ' (passed)' : ''}`,
      ]),
    },
    {
      title: 'Who else can log in',
      headings: 'ACCOUNTSET KIND USERS',
      rows: [...byServer].map(([key, users]) => [
        ...key.split(' '),
        users.map(({ username, count = 0 }) => username ?? andMore(count)).join(', '),
      ]),
    },
  ]
}

function describeHolder({ person, slot, login, mintedBy }: Password): string {
  if (person) return slot ? `${person} (slot ${slot})` : person
  // A person who has minted the account of a Login with --force knows its password.
  const isDelivered = login && (mintedBy?.startsWith('system:serviceaccount:') ?? true)
  return isDelivered ? `Login ${login}` : (mintedBy ?? 'unknown')
}

const PHRASES: Readonly<Record<Permission, readonly [verb: string, all: string]>> = {
  Mint: ['mint', 'all'],
  ReadLoginSecret: ['read', 'Login Secrets'],
  ReadAdminSecret: ['read', 'admin Secrets'],
  WriteAccountSecret: ['write', 'account Secrets'],
  EditAccountSet: ['edit', 'AccountSets'],
}

/** Describes all that one binding gives one subject. */
function describeGrants(grants: readonly Grant[]): Cells {
  const [{ subject, namespace, binding }] = grants as readonly [Grant]
  const phrases = grants.map(({ permission, names }) => {
    const [verb, all] = PHRASES[permission]
    return `${verb} ${names ? shortList(names, MAX_NAMES, ' ') : all}`
  })
  const isEverything = grants.filter(({ names }) => !names).length === PERMISSIONS.length
  const name = binding.slice(binding.indexOf('/') + 1)
  return [
    `${subject.kind} ${nameSubject(subject)}`,
    isEverything ? 'everything' : phrases.join(', '),
    namespace ?? '*',
    name,
  ]
}
