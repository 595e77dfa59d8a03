import type { Credential } from '../../client/client.ts'
import { visible } from '../../core/text.ts'
import { describeState, describeWorks, findBirth, findMinter, findReason } from './summary.ts'

/** Add new columns at the end, because people's spreadsheets and scripts may count them. */
const FIELDS: Readonly<Record<string, (credential: Credential) => string | undefined>> = {
  Namespace: ({ metadata }) => metadata.namespace,
  Account: ({ metadata }) => metadata.name,
  User: ({ spec }) => spec.user,
  State: (credential) => describeState(credential).label,
  Password: (credential) => describeWorks(credential).label,
  Since: findBirth,
  'Minted by': findMinter,
  Ends: ({ status }) => status.password.expiresAt,
  Login: ({ spec }) => spec.deliverTo,
  Format: ({ spec }) => spec.format,
  Address: ({ spec }) => spec.address,
  Message: ({ status }) => status.password.message,
  Team: ({ spec }) => spec.team,
  Person: ({ spec }) => spec.person,
  Reason: findReason,
}

/** Without it, Excel does not read the file as UTF-8. */
const BYTE_ORDER_MARK = '\ufeff'

/** RFC 4180. */
export function toCsv(credentials: readonly Credential[]): string {
  const rows = credentials.map((credential) => Object.values(FIELDS).map((read) => read(credential) ?? ''))
  const lines = [Object.keys(FIELDS), ...rows].map((cells) => `${cells.map(toCell).join(',')}\r\n`)
  return BYTE_ORDER_MARK + lines.join('')
}

/** Where a spreadsheet would start a formula. In many countries it also splits cells at a semicolon, despite our quotes. */
const FORMULA_START = /(^|;)(?=[\s"]*[-=+@＝＋－＠])/g

/** An apostrophe makes a spreadsheet read what follows as text. */
const toCell = (text: string): string =>
  `"${visible(text).replace(FORMULA_START, "$1'").replaceAll('"', '""')}"`
