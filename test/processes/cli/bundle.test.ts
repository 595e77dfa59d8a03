import { spawn, spawnSync } from 'node:child_process'
import { globSync } from 'node:fs'
import { cp, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { bundle } from '../../../dev/bundles.ts'
import { ended, runCommand, serveCommand } from '../../support/processes/cli.ts'
import { filesLoadedBy } from '../../support/processes/loaded-files.ts'
import { ROOT } from '../../support/root.ts'

const TIMEOUT_MS = 60_000

/** What a package that was installed looks like: the bundle, and the manifests beside it. */
describe('the bundles that ship', () => {
  let folder: string
  const file = (path: string) => join(folder, path)

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'mintonce-bundle.'))
    await cp(join(ROOT, 'deploy'), file('deploy'), { recursive: true })
    await cp(join(ROOT, 'package.json'), file('package.json'))
    await bundle('node', file('dist'))
    await bundle('cli', file('dist'))
  })
  afterAll(() => rm(folder, { recursive: true }))

  test.each(['dist/node.js', join(ROOT, 'dev/require-node.js')])(
    '%s fails to start on an unsupported Node version',
    (entry) => {
      const old =
        '--import=data:text/javascript,Object.defineProperty(process.versions,"node",{value:"24.23.0"})'
      expect(
        spawnSync(process.execPath, [old, resolve(folder, entry)], { encoding: 'utf8', timeout: TIMEOUT_MS }),
      ).toMatchObject({
        status: 1,
        stdout: '',
        stderr: expect.stringContaining('needs Node.js 26 or newer'),
      })
    },
  )

  describe('as kubectl plugins, found by their names in bin/', () => {
    const started = (program: string, ...args: readonly string[]) =>
      ended(spawn(file(`bin/${program}`), args))

    beforeAll(() => cp(join(ROOT, 'bin'), file('bin'), { recursive: true }))

    test.each(['mint', 'revoke'])('has kubectl %s and its completion', async (verb) => {
      const { bin, version } = JSON.parse(await readFile(file('package.json'), 'utf8'))
      const stdout = `kubectl-${verb} ${version}\n`
      expect(await started(`kubectl-${verb}`, '--version')).toEqual({ code: 0, stdout, stderr: '' })
      const completed = await started(`kubectl_complete-${verb}`, '-o', 'j')
      expect(completed).toEqual({ code: 0, stdout: 'json\n:4\n', stderr: '' })
      for (const name of [`kubectl-${verb}`, `kubectl_complete-${verb}`]) {
        expect(await readFile(file(bin[name]), 'utf8')).toMatch(/^#!\/usr\/bin\/env node\n/)
      }
    })

    /** `mintonce mint` has a chunk with the same prefix. */
    const findMainChunk = async () =>
      /chunks\/main-\w+\.js/.exec(await readFile(file('dist/kubectl-mint.js'), 'utf8'))?.[0] ?? ''

    test('loads few files at startup', async () => {
      const main = await findMainChunk()
      expect((await filesLoadedBy(file('dist'), main)).length).toBeLessThanOrEqual(4)
    })

    test('loads the kubeconfig reader only on demand', async () => {
      const main = await findMainChunk()
      const hasReader = async (lazy: boolean) => {
        const names = await filesLoadedBy(file('dist'), main, lazy)
        const sources = await Promise.all(names.map((name) => readFile(file(`dist/${name}`), 'utf8')))
        return sources.some((source) => source.includes('KUBERNETES_EXEC_INFO'))
      }
      expect([await hasReader(false), await hasReader(true)]).toEqual([false, true])
    })

    test('reads a kubeconfig without kubectl', async () => {
      await writeFile(file('empty-kubeconfig'), 'apiVersion: v1\nkind: Config\n')
      const args = [file('dist/kubectl-mint.js'), 'web', '--kubeconfig', file('empty-kubeconfig')]
      const { stderr } = await ended(spawn(process.execPath, args, { env: { PATH: file('nowhere') } }))
      expect(stderr).toContain('no current context')
    })

    test('reports the missing build in a fresh clone, and offers no completions', async () => {
      await cp(join(ROOT, 'bin'), file('unbuilt/bin'), { recursive: true })
      const { code, stdout, stderr } = await ended(spawn(file('unbuilt/bin/kubectl-mint'), ['a.b']))
      expect({ code, stdout }).toEqual({ code: 1, stdout: '' })
      expect(stderr).toMatch(/^error: kubectl-mint is not built: npm ci && npm run build in /)
      const completed = await ended(spawn(file('unbuilt/bin/kubectl_complete-mint'), ['']))
      expect(completed).toEqual({ code: 0, stdout: '', stderr: '' })
    })
  })

  test('leaves out the generated API classes of the Kubernetes client', async () => {
    const scripts = globSync('**/*.{js,cjs}', { cwd: file('dist') })
    const sources = await Promise.all(scripts.map((name) => readFile(file(`dist/${name}`), 'utf8')))
    const containing = (method: string) => scripts.filter((_, index) => sources[index]?.includes(method))
    // A method of KubeConfig, of which the commands and the plugins share one copy.
    expect(containing('makeApiClient')).toHaveLength(1)
    expect(containing('listNamespacedPod')).toEqual([])
  })

  test('reads a kubeconfig', async () => {
    const kubeconfig = {
      apiVersion: 'v1',
      kind: 'Config',
      clusters: [{ name: 'acme', cluster: { server: 'https://127.0.0.1:1' } }],
      users: [{ name: 'jane', user: { token: 'token' } }],
      contexts: [{ name: 'acme', context: { cluster: 'acme', user: 'jane' } }],
      'current-context': 'acme',
    }
    await writeFile(file('kubeconfig'), JSON.stringify(kubeconfig))
    const args = ['--kubeconfig', file('kubeconfig')]
    const { output, stop } = await serveCommand(args, { entry: file('dist/cli.js') })
    expect(await stop('SIGINT')).toBe(130)
    expect(output()).toContain('context acme (https://127.0.0.1:1)')
  })

  test('reads an authentication configuration in YAML, and reports its errors', async () => {
    const yaml =
      'apiVersion: apiserver.config.k8s.io/v1\nkind: AuthenticationConfiguration\njwt:\n- issuer: {url: x}\n'
    await writeFile(file('authentication.yaml'), yaml)
    const env = { MINTONCE_AUTHENTICATION_CONFIG_FILE: file('authentication.yaml') }
    const { code, stderr } = await runCommand([], { entry: file('dist/node.js'), env })
    expect(code).toBe(1)
    expect(stderr).toContain('MINTONCE_AUTHENTICATION_CONFIG_FILE: jwt[0].issuer.url: ')
  })
})
