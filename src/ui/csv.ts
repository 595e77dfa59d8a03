/** Writes CSV that a spreadsheet treats as text, regardless of the cell contents. */
import { visible } from '../core/text.ts'

/** Without it, Excel does not read the file as UTF-8. */
const BYTE_ORDER_MARK = '\ufeff'

/** RFC 4180. */
export const formatCsv = (rows: readonly (readonly string[])[]): string =>
  BYTE_ORDER_MARK + rows.map((cells) => `${cells.map(toCell).join(',')}\r\n`).join('')

/** Where a spreadsheet would start a formula. In many countries it also splits cells at a semicolon, despite our quotes. */
const FORMULA_START = /(^|;)(?=[\s"]*[-=+@＝＋－＠])/g

/** An apostrophe makes a spreadsheet read what follows as text. */
const toCell = (text: string): string =>
  `"${visible(text).replace(FORMULA_START, "$1'").replaceAll('"', '""')}"`
