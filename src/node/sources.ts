/** Applies source maps to the stack frames in the log line of a crash, for `crash.ts` and `log.ts`. */
import { readFileSync } from 'node:fs'
import { SourceMap } from 'node:module'

const PLACE = /(file:\/\/[^\s"]+\.[cm]?js):(\d+):(\d+)/g

/**
 * The source maps by file. They are read at the first crash, because `--enable-source-maps` would make every start
 * slower and every process larger.
 */
const maps = new Map<string, SourceMap>()

/**
 * Maps each location in a bundle to its location in the source. Locations in files without a source map are unchanged.
 */
export const withSources = (text: string): string =>
  text.replace(PLACE, (place, file: string, line: string, column: string) => {
    try {
      const map = maps.getOrInsertComputed(
        file,
        () => new SourceMap(JSON.parse(readFileSync(new URL(`${file}.map`), 'utf8'))),
      )
      const origin = map.findOrigin(Number(line), Number(column))
      if (!('fileName' in origin)) return place
      return `${origin.fileName.replace(/^(\.\.\/)+/, '')}:${origin.lineNumber}:${origin.columnNumber}`
    } catch {
      return place
    }
  })
