/** Reads the table of errors in examples/restore/README.md. */
import { codesIn, readPage, rowsOf } from './page.ts'

/** The row that has this error. */
export async function readAdvice(error: string) {
  const page = await readPage('examples/restore/README.md#a-tool-needs-more-privileges')
  const [errors, , advice] = rowsOf(page, /app_owner/).find(([first]) => codesIn(first).includes(error)) ?? []
  if (advice === undefined) throw new Error(`the manual does not have the error "${error}"`)
  return {
    errors: codesIn(errors),
    codes: codesIn(advice),
    sql: codesIn(advice).find((code) => code.endsWith(';')) ?? '',
  }
}
