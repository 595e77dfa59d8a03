/** Formats a report for a person to read. */
import { toSentence } from '../../src/core/finding.ts'
import { andMore, shortList } from '../../src/core/lists.ts'
import { countOf, visible } from '../../src/core/text.ts'
import { mergeDatabases } from './databases.ts'
import { databasesOf, nameSubject } from './export.ts'
import { fitColumns, wrap } from './layout.ts'
import type { Grant, Password, Permission, Report } from './report.ts'

const PROSE_WIDTH = 100
const MAX_NAMES = 3

type Cells = readonly (string | undefined)[]

interface Section {
  readonly title: string
  readonly headings: string
  readonly rows: readonly Cells[]
  readonly remarks?: readonly string[]
  /** Each command follows its sentence, and is never wrapped, so that it can be pasted. */
  readonly commands?: readonly (readonly [sentence: string, command: string])[]
}

/** `width` is that of the terminal. Without it, no row is wrapped. */
export function toTable(report: Report, width = Number.POSITIVE_INFINITY): string {
  const toProse = (text: string) => wrap(visible(text), Math.min(width, PROSE_WIDTH) - 2).join('\n  ')
  const format = ({ title, headings, rows, remarks = [], commands = [] }: Section) => {
    const cells = [headings.split(' '), ...rows].map((row) => row.map((cell) => visible(cell || '-')))
    const none = report.isComplete ? 'None' : 'None in the parts that could be read'
    const table = rows.length > 0 ? [fitColumns(cells, width)] : remarks.length > 0 ? [] : [none]
    const advice = commands.flatMap(([sentence, command]) => [toProse(sentence), `  ${visible(command)}`])
    return [`${title}:`, ...table, ...remarks.map(toProse), ...advice].join('\n')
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
  sessions,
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
  const explain = (rows: readonly Password[]) =>
    [...Map.groupBy(rows, ({ message }) => message)].flatMap(([message, same]) => {
      const names = same.map(({ namespace, credential }) => qualify(namespace, credential))
      return message ? `${shortList(names, MAX_NAMES)}: ${message}` : []
    })
  const connected: Section = {
    title: 'Whose sessions may remain',
    headings: 'HOLDER ACCOUNT USER ACCESS ENDED',
    rows: sessions.map((each) => [
      describeHolder(each),
      qualify(each.namespace, each.team ?? each.credential),
      each.username,
      each.access,
      each.endedAt,
    ]),
    remarks: explain(sessions),
  }
  return [
    {
      title: 'Who has a password',
      headings: 'HOLDER ACCOUNT USER ACCESS EXPIRES REASON',
      rows: passwords.map((each) => [
        describeHolder(each),
        qualify(each.namespace, each.team ?? each.credential),
        `${each.username}${each.state === 'MayWork' ? ' (may work)' : ''}`,
        each.access,
        each.expiresAt ?? (each.cause === 'SetElsewhere' ? 'unknown' : 'never'),
        each.reason,
      ]),
      remarks: explain(passwords),
    },
    ...(sessions.length > 0 ? [connected] : []),
    {
      title: 'Who can get one',
      headings: 'SUBJECT CAN DATABASE ACCESS NAMESPACE BINDING',
      rows: [...byHolder.values()].flatMap(describeGrants),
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
      commands: blocks.map(({ person, configMap, liftCommand }) => [
        `To lift the block of ${person ?? configMap}, run:`,
        liftCommand,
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
  ReadPlaintextSecret: ['read', 'plaintext Secrets'],
  WriteLogin: ['write', 'Logins'],
}

/** Together, these imply the other permissions. */
const EVERYTHING: readonly Permission[] = [
  'Mint',
  'ReadLoginSecret',
  'ReadAdminSecret',
  'WriteAccountSecret',
  'EditAccountSet',
]

/** Describes all that one binding gives one subject, in one row for each database. */
function describeGrants(grants: readonly Grant[]): readonly Cells[] {
  const [{ subject, namespace, binding }] = grants as readonly [Grant]
  const ways = grants.flatMap((grant) => databasesOf(grant).map((database) => ({ grant, database })))
  return [...Map.groupBy(ways, ({ database }) => database.name)].map(([name, same]) => [
    `${subject.kind} ${nameSubject(subject)}`,
    describeActions(same.map(({ grant }) => grant)),
    name,
    mergeDatabases(same.map(({ database }) => database))[0]?.access,
    namespace ?? '*',
    binding.slice(binding.indexOf('/') + 1),
  ])
}

function describeActions(grants: readonly Grant[]): string {
  const unlimited = grants.flatMap(({ permission, names }) => (names ? [] : permission))
  if (EVERYTHING.every((permission) => unlimited.includes(permission))) return 'everything'
  const phrases = grants.map(({ permission, names }) => {
    const [verb, all] = PHRASES[permission]
    return `${verb} ${names ? shortList(names, MAX_NAMES, ' ') : all}`
  })
  return phrases.join(', ')
}
