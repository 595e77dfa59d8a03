/** Writes every row of a report as JSON or CSV. */
import { formatCsv } from '../../src/core/csv.ts'
import { type Finding, toSentence } from '../../src/core/finding.ts'
import { countOf } from '../../src/core/text.ts'
import type { Database, Grant, Report } from './report.ts'

/** The control and bidirectional characters that `JSON.stringify` leaves as they are. A terminal would act on them. */
const UNESCAPED = /[\u007f-\u009f\u202a-\u202e\u2066-\u2069]/g

/** The text has no final newline, because appending one would copy megabytes. */
export const toJson = (report: Report): string =>
  JSON.stringify(report, undefined, 2).replace(
    UNESCAPED,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  )

/** The columns. Add new ones at the end, because spreadsheets and scripts may depend on their position. */
const HEADINGS = [
  'Section',
  'Namespace',
  'Name',
  'Kind',
  'Who',
  'Database user',
  'Access',
  'State',
  'By',
  'Since',
  'Until',
  'Reason',
  'Binding',
  'Role',
  'Message',
  'Database',
  'Access level',
] as const

type Row = { readonly [Heading in (typeof HEADINGS)[number]]?: string | undefined }

export const nameSubject = ({ name, namespace }: Grant['subject']): string =>
  namespace ? `${namespace}/${name}` : name

/** The databases of a grant, with one for each row that shows it. */
export function databasesOf({ databases }: Grant): readonly Database[] {
  if (!databases) return [{ name: '*', access: '*' }]
  return databases.length > 0 ? databases : [{ name: '', access: undefined }]
}

/** Writes one table for all sections. The gaps come first, so that nobody takes an incomplete file for a complete one. */
export function toCsv(report: Report): string {
  const ofFinding = (Section: string) => (each: Finding) => ({
    Section,
    Kind: each.reason,
    Message: toSentence(each),
  })
  const rows: readonly Row[] = [
    ...report.gaps.map(ofFinding('Gap')),
    ...[...report.passwords, ...report.sessions].map((each) => ({
      Section: each.state === 'Ended' ? 'Session' : 'Password',
      Namespace: each.namespace,
      Name: each.credential,
      Kind: (each.person && 'Person') || (each.login && 'Login') || 'Account',
      Who: each.person ?? each.login,
      'Database user': each.username,
      Access: each.access,
      State: each.state,
      By: each.mintedBy,
      Since: each.mintedAt,
      Until: each.endedAt ?? each.expiresAt,
      Reason: each.reason,
      Message: each.message,
    })),
    ...report.grants.flatMap((each) =>
      databasesOf(each).map(({ name, access }) => ({
        Section: 'Grant',
        Namespace: each.namespace ?? '*',
        Name: each.names?.join(' ') ?? '*',
        Kind: each.subject.kind,
        Who: nameSubject(each.subject),
        Access: each.permission,
        Binding: each.binding,
        Role: each.role,
        Database: name,
        'Access level': access,
      })),
    ),
    ...report.blocks.map((each) => ({
      Section: 'Block',
      Namespace: each.namespace,
      Name: each.configMap,
      Who: each.person,
      By: each.by,
      Since: each.at,
      Reason: each.reason,
      Message: each.liftCommand,
    })),
    ...report.endDates.map((each) => ({
      Section: 'EndDate',
      Namespace: each.namespace,
      Name: each.name,
      Kind: each.kind,
      State: each.hasPassed ? 'Passed' : undefined,
      Until: each.notAfter,
    })),
    ...report.otherUsers.map((each) => ({
      Section: 'OtherUser',
      Namespace: each.namespace,
      Name: each.accountSet,
      Kind: each.kind,
      'Database user': each.username,
      Message: each.count ? countOf(each.count, 'more unmanaged user') : each.message,
    })),
    ...report.warnings.map(ofFinding('Warning')),
    ...report.notes.map((Message) => ({ Section: 'Note', Message })),
  ]
  return formatCsv([HEADINGS, ...rows.map((row) => HEADINGS.map((heading) => row[heading] ?? ''))])
}
