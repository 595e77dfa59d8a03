import { describe, expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import { readConfig } from '../../../src/config/config.ts'
import { codeOf } from '../../support/pages/code.ts'
import { readObjects, readPage, readText } from '../../support/pages/page.ts'
import { answersTo, serveWorker } from '../../support/processes/cli.ts'

const page = await readPage('docs/mint-service/gitops-and-webhooks.md')

test('the sync request returns the documented response', async () => {
  const { origin, stop } = await serveWorker([])
  onTestFinished(async () => void (await stop('SIGTERM')))
  const script = codeOf('#in-step-call').replace('http://127.0.0.1:8080', origin)
  const [{ status, message }] = await answersTo(script)
  expect(status).toBe('Success')
  expect(page.text).toContain(message)
})

describe('knative/eventing', async () => {
  const sources = await readObjects('knative/eventing/sources.yaml')
  const patch: readonly { readonly value: { readonly name: string; readonly value: string } }[] = parse(
    await readText('knative/eventing/senders.patch.yaml'),
  )
  const { eventSenders } = await readConfig(
    Object.fromEntries(patch.map(({ value: { name, value } }) => [name, value])),
  )

  test('the mint service accepts only the identities that Knative assigns to its sources', () => {
    // knative.dev/eventing, pkg/auth/serviceaccount.go, with kmeta.ChildName of knative.dev/pkg: up to 63 characters.
    const identities = sources.map(({ kind, metadata: { namespace, name } }) => {
      const serviceAccount = `${name}-oidc-sources.knative.dev-${kind}`.toLowerCase()
      expect(serviceAccount.length).toBeLessThanOrEqual(63)
      return `system:serviceaccount:${namespace}:${serviceAccount}`
    })
    expect(identities).toHaveLength(2)
    expect(eventSenders.oidc?.usernames.toSorted()).toEqual(identities.toSorted())
    for (const { spec } of sources) expect(spec.sink.audience).toBe(eventSenders.oidc?.audience)
    expect(eventSenders.keys).toEqual([])
  })

  test('the sources send only references and watch only applications', () => {
    const watching = sources.filter(({ kind }) => kind === 'ApiServerSource')
    expect(watching.map(({ spec: { mode, resources } }) => ({ mode, resources }))).toEqual([
      {
        mode: 'Reference',
        resources: [
          {
            apiVersion: 'helm.toolkit.fluxcd.io/v2',
            kind: 'HelmRelease',
            selector: {
              matchLabels: { 'apps.cozystack.io/application.group': 'apps.cozystack.io' },
              matchExpressions: [{ key: 'apps.cozystack.io/application.kind', operator: 'Exists' }],
            },
          },
        ],
      },
    ])
  })
})
