import { join } from 'node:path'
import { build, type Metafile } from 'esbuild'
import { describe, expect, test } from 'vitest'
import { ROOT } from '../../support/root.ts'

const CONVERSION_FILES = /^cli\/(conversion\/|jobs\/convert\.ts|shared\/k8s\/node-exec\.ts)/

/** Every module that an entry point reaches, with its imports. */
async function inputsOf(entry: string): Promise<Metafile['inputs']> {
  const { metafile } = await build({
    entryPoints: [join(ROOT, entry)],
    absWorkingDir: ROOT,
    bundle: true,
    write: false,
    metafile: true,
    format: 'esm',
    packages: 'external',
    platform: 'node',
    splitting: true,
    outdir: 'out',
    logLevel: 'silent',
  })
  return metafile.inputs
}

describe('the conversion', () => {
  test.each(['src/node.ts', 'src/worker.ts'])('is not part of %s', async (entry) => {
    const files = Object.keys(await inputsOf(entry))
    expect(files).toContain('src/app.ts')
    expect(files.filter((file) => CONVERSION_FILES.test(file))).toEqual([])
  })

  test('and the Kubernetes client are loaded on demand by the command line', async () => {
    const inputs = await inputsOf('cli/cli.ts')
    const now = new Set<string>()
    const follow = (file: string) => {
      if (now.has(file)) return
      now.add(file)
      for (const { path, kind } of inputs[file]?.imports ?? []) {
        if (kind === 'import-statement') follow(path)
      }
    }
    follow('cli/cli.ts')
    expect([...now]).toContain('cli/command-line.ts')
    expect([...now].filter((file) => CONVERSION_FILES.test(file))).toEqual([])
    expect(inputs['cli/shared/k8s/node-exec.ts']?.imports).toContainEqual(
      expect.objectContaining({ path: 'cli/shared/k8s/node-client-library.ts', kind: 'dynamic-import' }),
    )
    expect([...now]).not.toContain('@kubernetes/client-node')
  })
})
