/** Bundles `src/ui` for the browser. A server that runs from source calls this when its web UI is first opened. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Plugin } from 'esbuild'
import type { WebUiFiles } from '../src/core/web-ui.ts'

const UI = join(import.meta.dirname, '../src/ui')

let files: Promise<WebUiFiles> | undefined

export function loadWebUiFiles(): Promise<WebUiFiles> {
  files ??= buildWebUiFiles()
  return files
}

async function buildWebUiFiles(): Promise<WebUiFiles> {
  const [script, style, icon] = await Promise.all([
    bundleForBrowser('main.tsx'),
    bundleForBrowser('styles/page.css'),
    readFile(join(UI, 'icon.svg'), 'utf8'),
  ])
  return { script, style, icon }
}

async function bundleForBrowser(entry: string): Promise<string> {
  const { build } = await import('esbuild')
  const { outputFiles } = await build({
    entryPoints: [join(UI, entry)],
    bundle: true,
    format: 'esm',
    target: ['chrome123', 'firefox128', 'safari17.5'],
    minify: true,
    legalComments: 'none',
    logLevel: 'warning',
    write: false,
  })
  return outputFiles[0]?.text ?? ''
}

/** The source of a module that has the built files, and needs no bundler. */
export const webUiFilesModule = async (): Promise<string> =>
  `export const loadWebUiFiles = async () => (${JSON.stringify(await loadWebUiFiles())})\n`

/** Puts that module into a bundle. */
export const embedWebUiFiles: Plugin = {
  name: 'web-ui-files',
  setup({ onLoad, onResolve }) {
    onResolve({ filter: /^#web-ui-files$/ }, () => ({ path: 'built', namespace: 'web-ui-files' }))
    onLoad({ filter: /.*/, namespace: 'web-ui-files' }, async () => ({ contents: await webUiFilesModule() }))
  },
}
