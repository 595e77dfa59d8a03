import { runDefinitionCheck } from '../../../src/cli/definition-check.ts'
import { parseManifests } from '../../../src/k8s/node-yaml.ts'

/** Runs `definition check` in this process. Each text is a file, named by its index. */
export async function check(texts: readonly string[], release?: string) {
  const stdout: string[] = []
  const stderr: string[] = []
  const code = await runDefinitionCheck({
    files: Object.keys(texts),
    release: release && 'release',
    readDocuments: async (file) => parseManifests(texts[Number(file)] ?? release ?? '', () => undefined),
    hosts: ['.svc'],
    print: (line) => stdout.push(line),
    complain: (line) => stderr.push(line),
  })
  return { code, stdout: stdout.join('\n'), stderr: stderr.join('\n') }
}
