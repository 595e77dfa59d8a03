import { expect, test } from 'vitest'
import type { Anything } from '../../../support/kube.ts'
import { readObjects } from '../../../support/pages/page.ts'
import { checkObjects } from '../../../support/processes/check.ts'
import { adminLogin } from '../../../support/samples/admin-login.ts'

test('check warns of a schedule on the Login that delivers an admin Secret', async () => {
  const objects: Anything[] = [
    ...(await readObjects('examples/getting-started/database.yaml')),
    ...(await readObjects('examples/getting-started/orders.yaml')),
    ...adminLogin(),
  ]
  const outputOf = async () => JSON.stringify(await checkObjects(objects))
  expect(await outputOf()).not.toContain('locks the operator out')
  objects.find(({ kind, metadata }) => kind === 'Login' && metadata.name === 'orders-admin').spec.rotation = {
    schedule: '0 3 * * *',
  }
  expect(await outputOf()).toContain('locks the operator out')
})
