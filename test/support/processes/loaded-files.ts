import { readFile } from 'node:fs/promises'
import { join } from 'node:path'

/** A static import as esbuild writes it when it minifies; a dynamic one has a parenthesis. */
const STATIC_IMPORT = /(?:from|import)"(\.{1,2}\/[^"]+\.js)"/g
const ANY_IMPORT = /(?:from|import\(?)"(\.{1,2}\/[^"]+\.js)"/g

/** An entry and its static imports, relative to `dist`. `lazy` includes dynamic imports. */
export async function filesLoadedBy(dist: string, entry: string, lazy = false): Promise<readonly string[]> {
  const loaded = new Set([entry])
  for (const name of loaded) {
    const source = await readFile(join(dist, name), 'utf8')
    for (const [, path = ''] of source.matchAll(lazy ? ANY_IMPORT : STATIC_IMPORT))
      loaded.add(join(name, '..', path))
  }
  return [...loaded]
}

const REPORTER = `process.on('exit', () => {
  if (process.moduleLoadList.some((name) => name.includes('undici'))) console.error('loaded the Fetch API')
})`

/** A flag for Node. The process then writes a line to standard error if it has loaded the Fetch API. */
export const REPORT_FETCH_API = `--import=data:text/javascript,${encodeURIComponent(REPORTER)}`
