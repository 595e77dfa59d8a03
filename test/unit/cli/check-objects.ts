import { runDefinitionCheck } from '../../../src/cli/definition-check.ts'

/** Runs `check` on objects as if they were one file, without the cost of YAML. */
export async function checkObjects(objects: readonly unknown[]) {
  const [stdout, stderr]: [string[], string[]] = [[], []]
  const code = await runDefinitionCheck({
    files: ['0'],
    release: undefined,
    readDocuments: async () => JSON.parse(JSON.stringify(objects)),
    hosts: [],
    print: (line) => stdout.push(line),
    complain: (line) => stderr.push(line),
  })
  return { code, stdout: stdout.join('\n'), stderr: stderr.join('\n') }
}
