import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { findLayerProblems } from '../../../dev/check-layers.ts'
import { ROOT } from '../../support/root.ts'

const UP = JSON.stringify('../../cli/commands.ts')
const importing = (path: string) => `import ${JSON.stringify(path)}`

test.each([
  `import { a } from ${UP}`,
  `import type { A } from ${UP}`,
  `import ${UP}`,
  `export { a } from ${UP}`,
  `export * from ${UP}`,
  `const load = () => import(${UP})`,
  `type A = import(${UP}).A`,
])('a handler may not write: %s', (code) => {
  expect(findLayerProblems('src/handlers/a.ts', code)).toEqual([
    expect.stringContaining('imports cli/commands.ts'),
  ])
})

test('a computed path is rejected', () => {
  expect(findLayerProblems('cli/a.ts', 'const load = (path: string) => import(path)')).toHaveLength(1)
})

test.each([
  ['src/core/a.ts', '../../controllers/core/b.ts', false],
  ['src/node/a.ts', '../../dev/b.ts', false],
  ['controllers/logins/a.ts', '../../src/core/b.ts', true],
  ['controllers/logins/a.ts', '../../cli/shared/b.ts', false],
  ['cli/import/a.ts', '../../controllers/databases/b.ts', true],
  ['src/k8s/node-a.ts', 'node:fs/promises', true],
  ['src/node/a.ts', 'node:fs', true],
  ['src/k8s/a.ts', 'node:fs', false],
  ['src/k8s/a.ts', 'node:fs/promises', false],
  ['src/k8s/a.ts', '@kubernetes/client-node', false],
  ['src/k8s/a.ts', './node-b.ts', false],
  ['src/services.ts', './node/b.ts', false],
  ['controllers/databases/postgresql/a.ts', 'pg', true],
  ['controllers/operator/converge/a.ts', 'pg', false],
  ['cli/import/a.ts', 'mysql2/promise', false],
  ['controllers/logins/plan/a.ts', 'node:util', true],
  ['controllers/logins/plan/a.ts', 'node:fs', false],
  ['controllers/logins/plan/a.ts', '../../k8s/client.ts', false],
  ['controllers/operator/converge/plan.ts', '../../databases/mysql/client.ts', false],
  ['src/platform/sync/plan.ts', '../../k8s/kube.ts', false],
  ['src/ui/parts/a.tsx', '../../client/client.ts', true],
  ['src/ui/parts/a.tsx', '../../handlers/b.ts', false],
  ['cli/kubectl/a.ts', '../../src/credentials/team/block.ts', true],
  ['cli/kubectl/a.ts', '../../src/credentials/team/member.ts', false],
])('may %s import %s? %s', (file, path, isAllowed) => {
  expect(findLayerProblems(file, importing(path))).toHaveLength(isAllowed ? 0 : 1)
})

test('the command fails, and names a forbidden import in each folder', () => {
  using project = mkdtempDisposableSync(join(tmpdir(), 'layers-'))
  const folders = ['src', 'controllers', 'cli']
  for (const folder of folders) {
    mkdirSync(join(project.path, folder))
    writeFileSync(join(project.path, folder, 'a.tsx'), `${importing('pg')}\nexport const a = <p />`)
  }
  const { status, stderr } = spawnSync(process.execPath, [join(ROOT, 'dev/check-layers.ts')], {
    cwd: project.path,
    encoding: 'utf8',
  })
  for (const folder of folders) expect(stderr).toContain(`${folder}/a.tsx imports pg.`)
  expect(status).toBe(1)
})
