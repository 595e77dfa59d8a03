/** The Services are those of `MakeK8sService` in knative.dev/serving/pkg/reconciler/route/resources. */

import { expect, test } from 'vitest'
import { findGateway } from '../../../../../cli/kubectl/server/gateway.ts'
import { toExchange } from '../../../../../src/client/exchange.ts'
import { statusOf } from '../fake-kubectl.ts'

const TARGET = { namespace: 'mintonce', name: 'mintonce', port: 80 }
const KOURIER = { namespace: 'kourier-system', name: 'kourier-internal' }
const HEADLESS = { clusterIP: 'None' }
const OTHER = { metadata: { namespace: 'default', name: 'other' }, spec: { clusterIP: '10.96.0.1' } }
const GATEWAY = { metadata: KOURIER, spec: { clusterIP: '10.96.0.7' } }

const find = (
  spec: object,
  endpoints?: readonly object[],
  listServices = () => Response.json({ items: [OTHER, GATEWAY] }),
) =>
  findGateway(
    toExchange(async ({ url }) => {
      if (url.endsWith('/namespaces/mintonce/services/mintonce')) return Response.json({ spec })
      return url.includes('/endpointslices?') ? Response.json({ items: [{ endpoints }] }) : listServices()
    }),
    TARGET,
  )

test('follows an ExternalName to the gateway', async () => {
  const externalName = 'kourier-internal.kourier-system.svc.cluster.local'
  expect(await find({ externalName })).toEqual({ ...KOURIER, port: 80 })
})

test('finds the gateway of a headless Service by its cluster IP', async () => {
  expect(await find(HEADLESS, [{ addresses: ['10.96.0.7'] }])).toEqual({ ...KOURIER, port: 80 })
})

test('keeps a Service that has its own pods', async () => {
  expect(await find({ selector: { app: 'mintonce' } })).toEqual(TARGET)
  expect(await find(HEADLESS, [{ addresses: ['10.0.0.5'], targetRef: { kind: 'Pod', name: 'a' } }])).toEqual(
    TARGET,
  )
})

test.each([
  [
    { externalName: 'lb.example.org' },
    undefined,
    'is an ExternalName of lb.example.org, which is not a Service',
  ],
  [{ externalName: 'mintonce.mintonce.svc.cluster.local' }, undefined, 'leads to no gateway'],
  [{ clusterIP: '10.96.0.9' }, undefined, 'has no endpoints, as with a service mesh'],
  [
    HEADLESS,
    [{ addresses: ['203.0.113.1'] }],
    'leads to 203.0.113.1, which is not the cluster IP of a Service',
  ],
])('explains the Service %j', async (spec, endpoints, problem) => {
  await expect(find(spec, endpoints)).rejects.toThrow(`the Service mintonce/mintonce ${problem}`)
})

test('passes on a missing permission', async () => {
  const forbid = () => statusOf(403, 'Forbidden', 'cannot list resource "services"')
  await expect(find(HEADLESS, [{ addresses: ['10.96.0.7'] }], forbid)).rejects.toMatchObject({
    exitCode: 3,
    message: 'cannot list resource "services"',
  })
})
