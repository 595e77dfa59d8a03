/** Runs `mintonce import` in this process, against a cluster that is a list of objects and allows only reads. */
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { onTestFinished } from 'vitest'
import { parseCommandLine } from '../../../cli/command-line.ts'
import { runImportCommand } from '../../../cli/import/commands.ts'
import type { ImportServices } from '../../../cli/import/services.ts'
import { encodeData } from '../../../src/core/text.ts'
import type { Anything } from '../kube.ts'

export const secret = (namespace: string, name: string, values: Readonly<Record<string, string>>) => ({
  kind: 'Secret',
  metadata: { namespace, name },
  data: Object.fromEntries(Object.entries(values).map(([key, value]) => [key, encodeData(value)])),
})

/** The Service db/NAME and its pod, whose variables look like those of an application. */
export function databaseService(name: string, port: number, targetPort = port): readonly object[] {
  const env = toEnv({ POSTGRES_USER: 'postgres', POSTGRES_PASSWORD: 'of-the-server', POD_NAME: name })
  const metadata = { namespace: 'db', name, labels: { app: name } }
  return [
    { kind: 'Service', metadata, spec: { selector: { app: name }, ports: [{ port, targetPort }] } },
    { kind: 'Pod', metadata, spec: { containers: [{ name, env }] }, status: { phase: 'Running' } },
  ]
}

export const toEnv = (values: Readonly<Record<string, string>>) =>
  Object.entries(values).map(([name, value]) => ({ name, value }))

/** A Deployment with one container and one pod. `where` is NAMESPACE/NAME. */
export function deployment(
  where: string,
  container: object,
  { podIP = '10.244.0.7', ...more }: Anything = {},
) {
  const [namespace, name] = where.split('/')
  const spec = { containers: [{ name: 'main', ...container }], ...more }
  const ownerReferences = [{ kind: 'ReplicaSet', name: `${name}-6d5f8c7b9d`, controller: true }]
  const labels = { 'pod-template-hash': '6d5f8c7b9d' }
  return [
    {
      kind: 'Deployment',
      metadata: { namespace, name },
      spec: { template: { metadata: { labels: { app: name } }, spec } },
    },
    {
      kind: 'Pod',
      metadata: { namespace, name: `${name}-6d5f8c7b9d-x2k4p`, labels, ownerReferences },
      spec,
      status: { phase: 'Running', podIP },
    },
  ]
}

const PATH = /^\/(?:api\/v1|apis\/[^/]+\/[^/]+)(?:\/namespaces\/([^/]+))?(?:\/([^/]+))?(?:\/([^/]+))?$/

/** It answers 403 for the paths that match `forbidden`. */
export const fetchOver =
  (objects: readonly Anything[], forbidden?: RegExp) =>
  async (request: Request): Promise<Response> => {
    if (request.method !== 'GET') throw new TypeError(`import has sent a ${request.method}`)
    const { pathname } = new URL(request.url)
    if (forbidden?.test(pathname)) return Response.json({ message: 'forbidden' }, { status: 403 })
    const [, namespace, plural, name] = PATH.exec(pathname) ?? []
    const labels = new URL(request.url).searchParams.get('labelSelector')?.split(',') ?? []
    const isSelected = ({ metadata }: Anything) =>
      labels.map((each) => each.split('=')).every(([key = '', value]) => metadata.labels?.[key] === value)
    const resources = objects.map(({ kind }) => ({ name: `${kind.toLowerCase()}s` }))
    if (!plural) return Response.json({ resources })
    const items = objects
      .filter(isSelected)
      .filter(
        ({ kind, metadata }) =>
          `${kind.toLowerCase()}s` === plural && (namespace ?? metadata.namespace) === metadata.namespace,
      )
    const found = name ? items.find(({ metadata }) => metadata.name === name) : { metadata: {}, items }
    return Response.json(found ?? { message: 'not found' }, { status: found ? 200 : 404 })
  }

async function newFolder(): Promise<string> {
  const parent = await mkdtemp(join(tmpdir(), 'import-'))
  onTestFinished(() => rm(parent, { recursive: true }))
  return join(parent, 'shop')
}

/** The files by their paths within the folder. */
async function readFolder(folder: string): Promise<Readonly<Record<string, string>>> {
  const entries = await readdir(folder, { recursive: true, withFileTypes: true }).catch(() => [])
  const paths = entries
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name))
  const reading = paths.map(async (path) => [relative(folder, path), await readFile(path, 'utf8')])
  return Object.fromEntries(await Promise.all(reading))
}

type Services = Pick<ImportServices, 'withServer'> & Partial<ImportServices>

/** The context's namespace is `db`. The clock moves only while the command sleeps. */
export async function runInProcess(args: readonly string[], services: Services) {
  const command = parseCommandLine(args)
  if (command.is !== 'import') throw new Error(JSON.stringify(command))
  const printed = { stdout: '', stderr: '' }
  let now = 0
  const unexpected = () => Promise.reject(new TypeError('import has called the mint service'))
  const code = await runImportCommand(command, {
    fetch: fetchOver([]),
    mintonce: { get: unexpected, revoke: unexpected },
    namespace: 'db',
    cluster: command.cluster,
    print: (line) => (printed.stdout += `${line}\n`),
    printError: (line) => (printed.stderr += `${line}\n`),
    progress: () => undefined,
    now: () => now,
    sleep: async (milliseconds) => {
      now += milliseconds
    },
    ...services,
  })
  return { code, ...printed }
}

export async function importFrom(
  objects: readonly Anything[],
  flags: readonly string[],
  { folder: wanted, ...services }: Services & { readonly folder?: string },
) {
  const folder = wanted ?? (await newFolder())
  const result = await runInProcess(['import', '--output', folder, ...flags], {
    fetch: fetchOver(objects),
    ...services,
  })
  return { ...result, folder, files: await readFolder(folder) }
}
