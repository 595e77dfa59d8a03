import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { type ControlPlane, startControlPlane } from '../support/control-plane/start.ts'
import { adminOf } from '../support/kube.ts'
import { readText } from '../support/pages/page.ts'

let plane: ControlPlane

beforeAll(async () => {
  const [policy] =
    /apiVersion: audit[^`]*/.exec(await readText('docs/operations/security-and-permissions.md')) ?? []
  const folder = await mkdtemp(join(tmpdir(), 'mintonce-audit.'))
  // Everything else is logged with its body.
  await writeFile(join(folder, 'policy.yaml'), `${policy}  - level: RequestResponse\n`)
  plane = await startControlPlane({ apiServerFlags: [`--audit-policy-file=${folder}/policy.yaml`] })
  return () => Promise.all([plane.stop(), rm(folder, { recursive: true })])
})

test('the audit policy of docs/operations/security-and-permissions.md logs no token and no Secret data', async () => {
  const { create } = adminOf(plane.adminFetch)
  const token = await plane.tokenOf('default', 'default', ['mintonce'])
  const [metadata, password] = [{ name: 'web.account' }, btoa('a stored password')]
  await create('/apis/authentication.k8s.io/v1/tokenreviews', { spec: { token } })
  await create('/api/v1/namespaces/default/secrets', { metadata, data: { password } })
  await create('/api/v1/namespaces/default/configmaps', { metadata, data: { a: 'a logged body' } })
  await expect.poll(plane.auditLog).toContain('a logged body')
  const log = await plane.auditLog()
  for (const call of ['/tokenreviews"', '"subresource":"token"', 'default/secrets"'])
    expect(log).toContain(call)
  for (const secret of [token.split('.')[2], password]) expect(log).not.toContain(secret)
})
