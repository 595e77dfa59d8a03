import { expect, test, vi } from 'vitest'
import { fail, ok } from '../../../../../src/core/result.ts'
import {
  showingTemplateConsent,
  withTemplateConsent,
} from '../../../../../src/credentials/view/template-consent.ts'
import type { Kube } from '../../../../../src/k8s/kube.ts'
import type { StoredSecret } from '../../../../../src/k8s/objects.ts'
import { scriptedKube } from '../../../../support/in-memory/scripted-kube.ts'
import { accountSecret, CREDENTIAL, target } from '../../../../support/samples/orders.ts'

const TIMEOUT = { reason: 'kube_timeout', call: 'read CredentialTemplates' } as const

function ownedByTemplate(uid: string, name = CREDENTIAL): StoredSecret {
  const secret = accountSecret()
  const owner = { apiVersion: 'cozystack.io/v1alpha1', kind: 'CredentialTemplate', name, uid }
  return { ...secret, metadata: { ...secret.metadata, ownerReferences: [owner] } }
}

/** The results of a get, a list and a watch of one Secret. */
async function readInEveryWay(secret: StoredSecret, templates: Partial<Kube>) {
  async function* modified() {
    yield { type: 'MODIFIED', object: secret } as const
  }
  const { kube } = scriptedKube({
    getSecret: async () => ok(secret),
    listSecrets: async () => ok({ items: [secret], resourceVersion: '1' }),
    watchSecrets: async () => ok(modified()),
    ...templates,
  })
  const shown = showingTemplateConsent(kube, kube)
  const watch = await shown.watchSecrets('a', { resourceVersion: '1', signal: new AbortController().signal })
  return [
    await shown.getSecret('a', secret.metadata.name),
    await shown.listSecrets('a', {}),
    watch.ok && (await watch.value.next()).value,
  ]
}

const unchanged = (secret: StoredSecret) => [
  ok(secret),
  ok({ items: [secret], resourceVersion: '1' }),
  { type: 'MODIFIED', object: secret },
]

const failing: Partial<Kube> = {
  getCredentialTemplate: async () => fail(TIMEOUT),
  listCredentialTemplates: async () => fail(TIMEOUT),
}

test('fails instead of hiding the Login if the template cannot be read', async () => {
  expect(await readInEveryWay(ownedByTemplate('1'), failing)).toEqual([
    fail(TIMEOUT),
    fail(TIMEOUT),
    { type: 'ERROR', failure: TIMEOUT },
  ])
})

test('does not read templates for other Secrets', async () => {
  const secret = accountSecret()
  expect(await readInEveryWay(secret, failing)).toEqual(unchanged(secret))
})

test('ignores a later template with the same name as the owner', async () => {
  const annotations = { 'credentials.cozystack.io/deliver-to': 'shop/orders' }
  const template = { metadata: { ...target, uid: '2', annotations } }
  const secret = ownedByTemplate('1')
  const results = await readInEveryWay(secret, {
    getCredentialTemplate: async () => ok(template),
    listCredentialTemplates: async () => ok({ items: [template], resourceVersion: '1' }),
  })
  expect(results).toEqual(unchanged(secret))
})

test('reads the template that has the name of the Credential, whatever the owner reference says', async () => {
  const secret = ownedByTemplate('1', '../not a name')
  const { kube } = scriptedKube({})
  const getCredentialTemplate = vi.fn(kube.getCredentialTemplate)
  await withTemplateConsent({ ...kube, getCredentialTemplate }, secret, {})
  expect(getCredentialTemplate).toHaveBeenCalledWith(target.namespace, CREDENTIAL, {})
})

test('the pages of one list share one read of the templates', async () => {
  const { kube, argumentsOf } = scriptedKube({
    listSecrets: async (_, options) =>
      ok({
        items: [ownedByTemplate('1')],
        resourceVersion: '1',
        ...(!options.continue && { continue: 'last' }),
      }),
    listCredentialTemplates: async () => ok({ items: [], resourceVersion: '1' }),
  })
  const { listSecrets } = showingTemplateConsent(kube, kube)
  await listSecrets('a', {})
  await listSecrets('a', { continue: 'last' })
  expect(argumentsOf('listCredentialTemplates')).toHaveLength(1)
  await listSecrets('a', {})
  expect(argumentsOf('listCredentialTemplates')).toHaveLength(2)
})
