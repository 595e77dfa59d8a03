import { checkFiles } from '../../../cli/check/check.ts'
import { parseManifests } from '../../../src/k8s/node-yaml.ts'

type Files = Pick<Parameters<typeof checkFiles>[0], 'files' | 'release' | 'readDocuments'>

async function run(files: Files) {
  const stdout: string[] = []
  const stderr: string[] = []
  const code = await checkFiles({
    ...files,
    hosts: ['.svc'],
    print: (line) => stdout.push(line),
    printError: (line) => stderr.push(line),
  })
  return { code, stdout: stdout.join('\n'), stderr: stderr.join('\n') }
}

/** Runs `mintonce check` in this process. Each text is a file, named by its index. */
export const check = (texts: readonly string[], release?: string) =>
  run({
    files: Object.keys(texts),
    release: release && 'release',
    readDocuments: async (file) => parseManifests(texts[Number(file)] ?? release ?? '', () => undefined),
  })

/** The same for objects, as if they were one file, without the cost of YAML. */
export const checkObjects = (objects: readonly unknown[]) =>
  run({ files: ['0'], release: undefined, readDocuments: async () => JSON.parse(JSON.stringify(objects)) })
