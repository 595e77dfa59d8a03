/** Writes CSV that a spreadsheet treats as text, regardless of the cell contents. */
import { visible } from './text.ts'

/** The first character of the file. Without it, Excel does not read the file as UTF-8. */
const BYTE_ORDER_MARK = '\ufeff'

/** Formats the rows as CSV (RFC 4180). */
export const formatCsv = (rows: readonly (readonly string[])[]): string =>
  BYTE_ORDER_MARK + rows.map((cells) => `${cells.map(toCell).join(',')}\r\n`).join('')

/** Where a spreadsheet would start a formula. In many countries it also splits cells at a semicolon, despite our quotes. */
const FORMULA_START = /(^|;)(?=[\s"]*[-=+@＝＋－＠])/g

/** Quotes a cell, and puts an apostrophe before each formula, which makes a spreadsheet read it as text. */
const toCell = (text: string): string =>
  `"${visible(text).replace(FORMULA_START, "$1'").replaceAll('"', '""')}"`
