import { mkdir, writeFile } from 'node:fs/promises'
import { basename, dirname, relative, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { type BuildOptions, build, type Metafile, type Plugin, transform } from 'esbuild'
import { embedWebUiFiles } from './web-ui-files.ts'

/** The bundles that ship. Each is built by itself, and shares no file with another. */
export type BundleName = 'node' | 'cli' | 'worker' | 'client' | 'plugins'

/** Those in `dist`. `cli` includes the kubectl plugins, and `plugins` has only them, for a release's archive. */
export const BUNDLES: readonly BundleName[] = ['node', 'cli', 'worker', 'client']

const SERVER = 'src/node.ts'
const KUBERNETES_CLIENT = /\/node-client-library\.ts$/

const MINIFIED = { minify: true, legalComments: 'none' } as const

/** For `src/node/sources.ts`. */
export const SOURCE_MAPS = { sourcemap: 'external', sourcesContent: false } as const

const NODE: BuildOptions = {
  ...MINIFIED,
  splitting: true,
  platform: 'node',
  target: 'node26',
  // The browser build is smaller, and is not CommonJS.
  alias: { yaml: './node_modules/yaml/browser/index.js' },
  chunkNames: 'chunks/[name]-[hash]',
  // The code that `lazyBeside` generates triggers this warning. tsc checks the real sources.
  logOverride: { 'import-is-undefined': 'silent' },
}

const COMMANDS: BuildOptions = {
  ...NODE,
  // Lets CommonJS dependencies require Node's modules.
  banner: { js: "import{createRequire}from'node:module';const require=createRequire(import.meta.url)" },
}

/** Modules that read files of the source tree when they are loaded. A bundle gets their exported values instead. */
const READS_FILES = /[\\/](manifests[\\/]crd[\\/]shipped|import[\\/]postgresql[\\/]handover-template)\.ts$/

const embedFiles: Plugin = {
  name: 'files',
  setup({ onLoad }) {
    onLoad({ filter: READS_FILES }, async ({ path }) => {
      const exports = Object.entries(await import(pathToFileURL(path).href))
      const lines = exports.map(([name, value]) => `export const ${name} = ${JSON.stringify(value)}`)
      return { contents: lines.join('\n') }
    })
  },
}

/**
 * Replaces the imports of Node's modules with `process.getBuiltinModule`. An import reads every export, including those
 * that Node would load on demand, such as the `WebSocket` of `node:http` with the whole Fetch API behind it.
 */
const lazyBuiltins: Plugin = {
  name: 'builtin',
  setup({ onLoad, onResolve }) {
    const namespace = 'builtin'
    onResolve({ filter: /^node:/ }, ({ kind, path }) =>
      kind === 'import-statement' ? { path, namespace, sideEffects: false } : undefined,
    )
    onLoad({ filter: /.*/, namespace }, ({ path }) => {
      // esbuild drops the exports that nothing imports, because the calls are marked as pure.
      const exports = Object.keys(process.getBuiltinModule(path) ?? {}).map(
        (name) => `export const ${name} = /* @__PURE__ */ Reflect.get(builtin, '${name}')`,
      )
      const load = `const builtin = process.getBuiltinModule('${path}')`
      return { contents: [load, 'export default builtin', ...exports].join('\n') }
    })
  },
}

/** What differs from one bundle to the next. */
const OPTIONS: Readonly<Record<BundleName, BuildOptions>> = {
  node: {
    ...NODE,
    entryPoints: [SERVER],
    plugins: [lazyBeside(SERVER), embedWebUiFiles],
  },
  cli: { ...COMMANDS, entryPoints: ['cli/cli.ts'], plugins: [embedWebUiFiles, embedFiles] },
  plugins: {
    ...COMMANDS,
    entryPoints: ['mint', 'revoke', 'complete-mint', 'complete-revoke'].map(
      (name) => `cli/kubectl/kubectl-${name}.ts`,
    ),
    plugins: [lazyBeside('cli/kubectl/main.ts'), lazyBuiltins],
  },
  worker: {
    ...MINIFIED,
    entryPoints: ['src/worker.ts'],
    target: 'es2024',
    conditions: ['workerd', 'worker', 'browser'],
    mainFields: ['module', 'main'],
    external: ['cloudflare:workers', 'node:crypto'],
    plugins: [embedWebUiFiles],
  },
  client: { entryPoints: ['src/client/client.ts'], platform: 'neutral', target: 'es2022' },
}

/** Builds one bundle from the working directory. Throws on a build error. */
export async function bundle(
  name: BundleName,
  outdir: string,
  changes: Omit<BuildOptions, 'outdir' | 'metafile'> = {},
): Promise<Metafile> {
  const options = { ...optionsOf(name), ...changes, outdir, metafile: true } as const
  if (name === 'node' && changes.write !== false) return bundleServer(options)
  const { metafile } = await build(options)
  if (name !== 'cli') return metafile

  // In one build with `mintonce`, a plugin would start from two dozen chunks, and a person would wait for each.
  const plugins = [borrowClient(metafile), ...(OPTIONS.plugins.plugins ?? [])]
  const { inputs, outputs } = await bundle('plugins', outdir, { ...changes, plugins })
  return { inputs: { ...inputs, ...metafile.inputs }, outputs: { ...outputs, ...metafile.outputs } }
}

/** Imports the Kubernetes client, which has 1.4 MB, from the chunks of another bundle in the same folder. */
function borrowClient({ outputs }: Metafile): Plugin {
  const chunk = Object.keys(outputs).find((path) => KUBERNETES_CLIENT.test(outputs[path]?.entryPoint ?? ''))
  if (chunk === undefined) throw new Error('the Kubernetes client has no chunk')
  return {
    name: 'borrow-client',
    setup: ({ onResolve }) =>
      onResolve({ filter: KUBERNETES_CLIENT }, () => ({ path: `./${basename(chunk)}`, external: true })),
  }
}

/** Only scripts can use a code cache, and esbuild splits only ES modules. So each chunk is converted to CommonJS. */
async function bundleServer(options: BuildOptions & { metafile: true }): Promise<Metafile> {
  const { metafile, outputFiles } = await build({
    ...options,
    entryNames: 'chunks/server-[hash]',
    outExtension: { '.js': '.cjs' },
    sourcemap: options.sourcemap ? 'inline' : false,
    write: false,
  })
  for (const { path, text } of outputFiles) {
    const { code, map } = await transform(text, {
      ...MINIFIED,
      ...(options.sourcemap && SOURCE_MAPS),
      format: 'cjs',
      target: 'node26',
      supported: { 'dynamic-import': false },
    })
    await mkdir(dirname(path), { recursive: true })
    await writeFile(path, code)
    if (map) await writeFile(`${path}.map`, map)
  }
  const server = outputFiles.map(({ path }) => basename(path)).find((name) => name.startsWith('server-'))
  await build({
    ...options,
    entryPoints: { node: 'src/node/start.ts' },
    define: { SERVER_CHUNK: JSON.stringify(`./${server}`) },
  })
  return metafile
}

export const optionsOf = (name: BundleName): BuildOptions => ({
  ...OPTIONS[name],
  bundle: true,
  format: 'esm',
  entryNames: '[name]',
  logLevel: 'warning',
})

/**
 * Keeps all startup code in one chunk. esbuild makes a chunk for each set of dynamic imports that share code. This
 * plugin makes every dynamic import also import the entry, so they all share the same code.
 */
function lazyBeside(entry: string): Plugin {
  const namespace = 'lazy'
  return {
    name: namespace,
    setup({ onLoad, onResolve, resolve: resolved, initialOptions: { absWorkingDir = '' } }) {
      onResolve({ filter: /.*/ }, async ({ kind, path, pluginData, ...from }) => {
        if (kind !== 'dynamic-import' || pluginData === namespace || path.startsWith('node:'))
          return undefined
        const found = await resolved(path, { ...from, kind: 'import-statement', pluginData: namespace })
        return found.errors.length > 0 || found.external
          ? found
          : { path: relative(absWorkingDir, found.path), namespace }
      })
      onLoad({ filter: /.*/, namespace }, ({ path }) => {
        const [first, late] = [entry, path].map((each) => JSON.stringify(resolve(absWorkingDir, each)))
        return {
          contents: `import ${first}; import * as late from ${late}; export * from ${late}; export default late.default`,
          resolveDir: dirname(resolve(absWorkingDir, path)),
        }
      })
    },
  }
}
