/** Prints the progress and the final report of `mintonce convert`. `convert-reports.ts` builds the report. */

import type { Log } from '../../src/core/deps.ts'
import type { Json } from '../../src/core/json.ts'
import { visible } from '../../src/core/text.ts'
import type { ReleaseSkip } from '../conversion/run.ts'
import { hintOf } from '../conversion/skip-causes.ts'
import { formatColumns } from '../shared/columns.ts'

/** Reports the progress and the result of a conversion. */
export interface ConvertOutput {
  /** Writes a log line. On a terminal, it drops the lines that the progress bar replaces. */
  readonly log: Log
  readonly progress: (done: number, total: number) => void
  readonly report: (report: ConvertReport) => void
  /** Writes a line to standard error. */
  readonly printError: (text: string) => void
}

export interface ConvertReport {
  /** The report for `-o json`. */
  readonly json: Json
  /** The table for `-o table`: a heading and rows, or nothing. */
  readonly rows: readonly (readonly string[])[]
  /** Findings that did not cause a skip. */
  readonly notes: readonly string[]
  readonly skipped: readonly ReleaseSkip[]
  /** Counts and their labels, printed last. */
  readonly summary: readonly (readonly [number, string])[]
}

interface OutputOptions {
  readonly format: 'table' | 'json'
  /** Whether standard error is a terminal. */
  readonly isTerminal: boolean
  readonly log: Log
  /** Writes a line to standard output. */
  readonly print: (text: string) => void
  /** Writes to standard error without adding a newline. */
  readonly write: (text: string) => void
}

const CLEAR_LINE = '\r\u001b[K'
const BAR_WIDTH = 30
/** Log events that repeat the progress bar and the report. */
const REDUNDANT_EVENTS = /^conversion_/

/** Shows a progress bar on a terminal and JSON lines elsewhere. Callers never pass it passwords or stored values. */
export function createConvertOutput(options: OutputOptions): ConvertOutput {
  const { format, isTerminal, log, print, write } = options
  let bar = ''
  const above = (say: () => void) => {
    if (bar !== '') write(CLEAR_LINE)
    say()
    write(bar)
  }
  const end = () => {
    if (bar !== '') write('\n')
    bar = ''
  }
  return {
    log: (level, event, fields) => {
      if (!isTerminal) log(level, event, fields)
      else if (!REDUNDANT_EVENTS.test(event)) above(() => log(level, event, fields))
    },
    progress: (done, total) => {
      if (!isTerminal) return logTenth(log, done, total)
      const drawn = barOf(done, total)
      if (drawn !== bar) write(`${CLEAR_LINE}${drawn}`)
      bar = drawn
    },
    report: ({ json, rows, notes, skipped, summary }) => {
      end()
      const counts = formatColumns(summary.map(([count, what]) => [String(count), what]))
      if (format === 'json') {
        print(JSON.stringify(json, null, 2))
        write(`${counts}\n`)
      } else {
        const findings = [formatColumns(rows.map(visibleCells)), notes.map(visible).join('\n')]
        const parts = [...findings, skippedTable(skipped), hintsOf(skipped), counts]
        print(parts.filter((part) => part !== '').join('\n\n'))
      }
    },
    printError: (text) => {
      end()
      write(`mintonce: ${text}\n`)
    },
  }
}

/** Logs progress every ten percent. */
function logTenth(log: Log, done: number, total: number): void {
  const tenthOf = (count: number) => Math.floor((10 * count) / total)
  if (tenthOf(done) > tenthOf(done - 1)) log('info', 'conversion_progress', { done, total })
}

function barOf(done: number, total: number): string {
  const share = total === 0 ? 1 : done / total
  const filled = Math.floor(BAR_WIDTH * share)
  const bar = `${'#'.repeat(filled)}${'.'.repeat(BAR_WIDTH - filled)}`
  return `[${bar}] ${done}/${total}`
}

/** Replaces control characters in the cells, so that text from the cluster cannot inject lines. */
const visibleCells = (cells: readonly string[]): readonly string[] => cells.map(visible)

const skippedTable = (skipped: readonly ReleaseSkip[]): string =>
  skipped.length === 0
    ? ''
    : formatColumns([
        ['NAMESPACE', 'RELEASE', 'SKIPPED', 'WHAT'],
        ...skipped.map(({ namespace, release, cause, message }) =>
          visibleCells([namespace, release, cause, message]),
        ),
      ])

const hintsOf = (skipped: readonly ReleaseSkip[]): string =>
  [...new Set(skipped.map(({ cause }) => cause))].map((cause) => `${cause}: ${hintOf(cause)}`).join('\n')
