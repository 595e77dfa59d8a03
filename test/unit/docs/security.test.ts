import { expect, test } from 'vitest'
import {
  FAILURE_COOL_DOWN_MS,
  MAX_AGE_MS,
  REFRESH_AGE_MS,
  UNKNOWN_KEY_COOL_DOWN_MS,
} from '../../../src/auth/key-set.ts'
import { readConfig } from '../../../src/config/config.ts'
import { READ_AGAIN_MS } from '../../../src/k8s/node-in-cluster.ts'
import { readObjects, readPage, readText, rowsOf } from '../../support/pages/page.ts'

const security = await readText('docs/operations/security-and-permissions.md')

test('docs/contributing/architecture.md lists the duration of each cache', async () => {
  const rows = rowsOf(await readPage('docs/contributing/architecture.md'), /\d+ seconds/)
  const { definitionsMaxAgeMs, requestHeaderMaxAgeMs } = await readConfig({})
  expect(rows.map(([, duration]) => duration?.match(/\d+ (seconds|minutes)/g))).toEqual([
    [
      `${MAX_AGE_MS / 60_000} minutes`,
      `${REFRESH_AGE_MS / 60_000} minutes`,
      `${UNKNOWN_KEY_COOL_DOWN_MS / 1000} seconds`,
    ],
    [`${FAILURE_COOL_DOWN_MS / 1000} seconds`],
    [`${requestHeaderMaxAgeMs / 1000} seconds`],
    [`${READ_AGAIN_MS / 1000} seconds`],
    [`${definitionsMaxAgeMs / 1000} seconds`],
  ])
})

test('the Role in kube-system reads only the ConfigMap that the page names', async () => {
  const objects = await readObjects('deploy/base/request-header-reader/rbac.yaml')
  const roles = objects.filter(({ kind }) => kind === 'Role')
  expect(roles).toMatchObject([{ metadata: { namespace: 'kube-system' } }])
  const name = 'extension-apiserver-authentication'
  const rule = { apiGroups: [''], resources: ['configmaps'], resourceNames: [name], verbs: ['get'] }
  expect(roles.flatMap(({ rules }) => rules)).toEqual([rule])
  expect(security).toContain(`kube-system/${name}`)
})
