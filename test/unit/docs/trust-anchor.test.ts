import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { readConfig } from '../../../src/config/config.ts'
import { DEFAULT_NAMES } from '../../../src/platform/trust-anchor/names.ts'
import { DEFINITION, SECRETS } from '../../support/in-memory/sync-place.ts'
import { codeOf } from '../../support/pages/code.ts'
import { codesIn, readPage, rowsOf } from '../../support/pages/page.ts'
import { ALL_METHODS, CA, createTenant, PROJECTION, PROJECTIONS } from '../../support/trust-anchor/tenant.ts'

const page = await readPage('docs/platform/publishing-ca-certificates.md')

test('the table lists the built-in names', () => {
  const rows = rowsOf(page, /^`Postgres`/).map((cells) => codesIn(cells.join()))
  expect(rows).toEqual([...DEFAULT_NAMES].map(([kind, { source }]) => [kind, source]))
  for (const { key } of DEFAULT_NAMES.values()) expect(page.text).toContain(`\`${key}\``)
})

test('the example table of names is valid', async () => {
  const { anchors } = await readConfig({
    MINTONCE_TRUST_ANCHORS: 'on',
    MINTONCE_TRUST_ANCHOR_NAMES: codeOf('#anchor-names-setting'),
  })
  expect(anchors?.names.size).toBe(2)
})

describe('the examples', () => {
  test('the declaration publishes, and the definition selects what is published', async () => {
    const acme = await createTenant()
    await acme.secret()
    await acme.admin.create(PROJECTIONS, parse(codeOf('#anchor-declaration')))
    const definition = parse(codeOf('#anchor-definition'))
    await acme.order('orders', [])
    await acme.admin.change(DEFINITION, ({ spec }) => {
      spec.secrets = definition.spec.secrets
    })
    expect(await acme.reason(PROJECTION)).toBe('Projected')
    const { labels, annotations } = (await acme.target()).metadata
    expect(labels).toMatchObject(definition.spec.secrets.include[0].matchLabels)
    expect(annotations['internal.cozystack.io/ca-cert-selectors']).toMatch(/^[0-9a-f]{64}$/)
  })

  test('the labelled Secret publishes itself for the release', async () => {
    const acme = await createTenant(ALL_METHODS)
    const labelled = parse(codeOf('#anchor-labelled'))
    const { name, labels } = labelled.metadata
    const release = labels['internal.cozystack.io/publish-ca-cert-release']
    await acme.admin.create(
      '/apis/helm.toolkit.fluxcd.io/v2/namespaces/tenant-acme/helmreleases',
      emptyRelease(release),
    )
    const data = { 'ca.crt': Buffer.from(CA.first).toString('base64') }
    await acme.admin.create(SECRETS, { ...labelled, data })
    const declaration = { method: 'label', namespace: 'tenant-acme', name } as const
    expect(await acme.reason(declaration)).toBe('Projected')
    expect((await acme.admin.get(`${SECRETS}/${release}.tenant-ca`)).data).toEqual(data)
  })
})

const emptyRelease = (name: string) => ({
  apiVersion: 'helm.toolkit.fluxcd.io/v2',
  kind: 'HelmRelease',
  metadata: { name },
  spec: {},
})
