import { expect, test } from 'vitest'
import { FAILURE_COOL_DOWN_MS, MAX_AGE_MS, UNKNOWN_KEY_COOL_DOWN_MS } from '../../../src/auth/key-set.ts'
import { readConfig } from '../../../src/config/config.ts'
import { READ_AGAIN_MS } from '../../../src/k8s/node-in-cluster.ts'
import { readObjects, readText } from '../../support/pages/page.ts'

const security = await readText('docs/security.md')
const onPlatform = await readText('docs/platform/security.md')

test('the function has the rights that the threat model lists, and no other', async () => {
  const objects = await readObjects('deploy/base/rbac/function.yaml')
  const roles = objects.filter(({ kind }) => kind === 'ClusterRole')
  const granted = roles.flatMap(({ rules }) =>
    rules.map(({ apiGroups, resources, verbs }: Record<'apiGroups' | 'resources' | 'verbs', string[]>) => {
      const group = apiGroups.map((name) => (name === '' ? 'Core' : `\`${name}\``)).join(', ')
      return `| ${group} | ${coded(resources)} | ${coded(verbs)} |`
    }),
  )
  const [, rows = ''] = onPlatform.split('| API group | Resources | Verbs |\n|---|---|---|\n')
  expect(granted.length).toBeGreaterThan(3)
  expect(rows.split('\n\n', 1)[0]?.split('\n')).toEqual(granted)
})

const coded = (names: readonly string[]): string => names.map((name) => `\`${name}\``).join(', ')

test('what is cached is kept for as long as docs/architecture.md says', async () => {
  const page = await readText('docs/architecture.md')
  const row = (what: string) =>
    page.split('\n').find((line) => line.toLowerCase().startsWith(`| ${what.toLowerCase()} |`))
  const { definitionsMaxAgeMs, requestHeaderMaxAgeMs } = await readConfig({})
  expect(row("the front proxy's CA and names")).toContain(`${requestHeaderMaxAgeMs / 1000} seconds`)
  expect(row("a platform's definitions")).toContain(`${definitionsMaxAgeMs / 1000} seconds`)
  expect(row("an issuer's keys")).toContain(`${MAX_AGE_MS / 60_000} minutes`)
  expect(row("an issuer's keys")).toContain(`every ${UNKNOWN_KEY_COOL_DOWN_MS / 1000} seconds`)
  expect(row('that an issuer failed')).toContain(`${FAILURE_COOL_DOWN_MS / 1000} seconds`)
  expect(row("mintonce's own token and the CA of the API server")).toContain(
    `${READ_AGAIN_MS / 1000} seconds`,
  )
})

test('the Role in kube-system reads only the ConfigMap that the page names', async () => {
  const objects = await readObjects('deploy/base/rbac/function.yaml')
  const roles = objects.filter(({ kind }) => kind === 'Role')
  expect(roles).toMatchObject([{ metadata: { namespace: 'kube-system' } }])
  const name = 'extension-apiserver-authentication'
  const rule = { apiGroups: [''], resources: ['configmaps'], resourceNames: [name], verbs: ['get'] }
  expect(roles.flatMap(({ rules }) => rules)).toEqual([rule])
  expect(security).toContain(`kube-system/${name}`)
})
