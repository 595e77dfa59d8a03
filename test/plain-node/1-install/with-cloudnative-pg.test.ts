/** The first steps of docs/databases/using-cloudnativepg.md, word for word, on a cluster without Cozystack, Flux or cert-manager. */
import { beforeAll, expect, onTestFinished, test } from 'vitest'
import { kubectl } from '../../support/node/cluster.ts'
import { open } from '../../support/node/install.ts'
import { startDoctor } from '../examine.ts'
import { EXAMPLES, withCloudNativePg, withoutMintonce } from '../states.ts'

beforeAll(async () => {
  // The removal deletes Clusters if their CRD exists, which fails until that is served.
  await withoutMintonce()
  await withCloudNativePg()
  await kubectl(`delete --ignore-not-found --cascade=foreground -f ${EXAMPLES}/postgres.yaml`)
})

test('before an installation, doctor asks only for a NetworkPolicy, because the test node has an unusual port', async () => {
  const { complaints, reports } = startDoctor()
  expect((await complaints()).filter(({ check }) => check !== 'network')).toEqual([])
  expect(reports).toContainEqual(expect.objectContaining({ check: 'front-proxy', level: 'ok' }))
  expect(reports).toContainEqual(expect.objectContaining({ object: 'none in this cluster' }))
})

test('the guide leads from an empty cluster to a PostgreSQL session', async () => {
  expect(await kubectl('api-versions')).not.toMatch(/^cozystack|fluxcd|cert-manager/m)
  const page = await open('docs/databases/using-cloudnativepg.md')
  onTestFinished(page.remove)
  expect(await page.run('#readme-on-cluster')).toMatch(/^web$/m)
  expect(await kubectl('get credentials')).toMatch(/orders\.web +<none> +web +Minted/)
})
