/** The manifests build on each other by adding. Only an optional component, which a user lists in an overlay, deletes. */
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { CHART_MANIFESTS } from '../../../dev/release/manifests.ts'
import { readKustomization, shippedFolders } from '../../support/control-plane/shipped.ts'
import { readText } from '../../support/pages/page.ts'

const DELETING_COMPONENTS = [
  'deploy/host-network',
  'deploy/logins/chosen-namespaces',
  'deploy/operator/chosen-namespaces',
  'deploy/outside-kube-system',
  'deploy/self-signed',
  'deploy/standalone/chosen-namespaces',
  'deploy/without-engines',
]

/** The ways in which a strategic merge patch or a JSON patch drops something. The last replaces a whole list. */
const DELETION =
  /\$patch: (delete|replace)|: null\b|op: (remove|move)|op: replace,?\s+path: \S+\s+value:\s+[[-]/

const folders = await shippedFolders()

async function readPatches(folder: string): Promise<readonly string[]> {
  const { patches = [] } = await readKustomization(folder)
  return Promise.all(patches.map(({ path, patch = '' }) => (path ? readText(join(folder, path)) : patch)))
}

test('only the listed components delete anything', async () => {
  const deleting = []
  for (const folder of folders)
    if ((await readPatches(folder)).some((patch) => DELETION.test(patch))) deleting.push(folder)
  expect(deleting).toEqual(DELETING_COMPONENTS)
})

test.each(folders)('%s does not include a component that deletes', async (folder) => {
  const { components = [] } = await readKustomization(folder)
  for (const path of components) expect(DELETING_COMPONENTS).not.toContain(join(folder, path))
})

test.each(Object.entries(CHART_MANIFESTS))('%s is rendered without a component that deletes', (_, parts) => {
  for (const part of parts) expect(DELETING_COMPONENTS).not.toContain(part)
})

test('the admission policy is at the path that doctor prints', async () => {
  expect(await readText('deploy/base/admission-policy.yaml')).toBe(
    await readText('deploy/base/common/admission-policy.yaml'),
  )
})
