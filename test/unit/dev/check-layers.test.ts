import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { findLayerProblems } from '../../../dev/check-layers.ts'
import { ROOT } from '../../support/root.ts'

const UP = JSON.stringify('../platform/services.ts')
const importing = (path: string) => `import ${JSON.stringify(path)}`

test.each([
  `import { a } from ${UP}`,
  `import type { A } from ${UP}`,
  `import ${UP}`,
  `export { a } from ${UP}`,
  `export * from ${UP}`,
  `const load = () => import(${UP})`,
  `type A = import(${UP}).A`,
  'const load = (path: string) => import(path)',
])('a handler may not write: %s', (code) => {
  expect(findLayerProblems('handlers/a.ts', code)).toEqual([
    expect.stringContaining('handlers may import only'),
  ])
})

test.each([
  ['credentials/find/a.ts', '../secret/b.ts', true],
  ['credentials/find/a.ts', '../../platform/accounts/b.ts', false],
  ['k8s/node-a.ts', 'node:fs/promises', true],
  ['k8s/a.ts', 'node:fs', false],
  ['k8s/a.ts', './node-b.ts', false],
  ['services.ts', './k8s/node-b.ts', false],
  ['platform/sync/routes/a.ts', 'hono', true],
  ['platform/sync/a.ts', 'hono', false],
  ['databases/a.ts', 'pg', true],
  ['controllers/operator/converge/a.ts', 'pg', false],
  ['controllers/operator/converge/a.ts', '../kubernetes/b.ts', false],
  ['cli/import/a.ts', '../shared/cluster/b.ts', true],
  ['cli/import/a.ts', '../doctor/b.ts', false],
  ['cli/import/a.ts', '../check/b.ts', false],
  ['cli/import/a.ts', '../../controllers/operator/kubernetes/b.ts', false],
  ['cli/check/a.ts', '../shared/cluster/b.ts', false],
  ['cli/doctor/a.ts', '../b.ts', false],
  ['cli/flags/a.ts', '../run/b.ts', false],
  ['controllers/operator/reconcile/a.ts', '../../../databases/database.ts', true],
  ['controllers/operator/reconcile/a.ts', '../connections/b.ts', false],
  ['controllers/logins/a.ts', 'pg', false],
  ['ui/parts/a.tsx', 'hono/jsx/dom', true],
  ['ui/parts/a.tsx', '../../handlers/b.ts', false],
  ['core/a.ts', '../../package.json', false],
])('may %s import %s? %s', (file, path, isAllowed) => {
  expect(findLayerProblems(file, importing(path))).toHaveLength(isAllowed ? 0 : 1)
})

test('the command fails, and names a forbidden import and a folder without a layer', () => {
  using project = mkdtempDisposableSync(join(tmpdir(), 'layers-'))
  for (const folder of ['ui', 'new']) {
    mkdirSync(join(project.path, 'src', folder), { recursive: true })
    writeFileSync(join(project.path, 'src', folder, 'a.tsx'), `${importing('pg')}\nexport const a = <p />`)
  }
  const { status, stderr } = spawnSync(process.execPath, [join(ROOT, 'dev/check-layers.ts')], {
    cwd: project.path,
    encoding: 'utf8',
  })
  expect(stderr).toContain('src/ui/a.tsx imports pg, but ui may import only')
  expect(stderr).toContain('src/new/a.tsx is in no layer')
  expect(status).toBe(1)
})
