import { expect, test } from 'vitest'
import {
  FAILURE_COOL_DOWN_MS,
  MAX_AGE_MS,
  REFRESH_AGE_MS,
  UNKNOWN_KEY_COOL_DOWN_MS,
} from '../../../src/auth/key-set.ts'
import { readConfig } from '../../../src/config/config.ts'
import { READ_AGAIN_MS } from '../../../src/k8s/node-in-cluster.ts'
import { codesIn, readObjects, readPage, readText, rowsOf } from '../../support/pages/page.ts'

const security = await readText('docs/operations/security-and-permissions.md')
const onPlatform = await readPage('docs/operations/security-and-permissions.md#on-a-platform')

test('the mint service has exactly the permissions that the threat model lists', async () => {
  const objects = await readObjects('deploy/base/rbac/platform.yaml')
  const roles = objects.filter(({ kind, metadata }) => kind === 'ClusterRole' && metadata.name === 'mintonce')
  const granted = roles.flatMap(({ rules }) =>
    rules.map(({ apiGroups, resources, verbs }: Record<'apiGroups' | 'resources' | 'verbs', string[]>) => [
      apiGroups.filter((name) => name !== ''),
      resources,
      verbs,
    ]),
  )
  expect(granted.length).toBeGreaterThan(3)
  expect(rowsOf(onPlatform, /`secrets`/).map((cells) => cells.map(codesIn))).toEqual(granted)
})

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
