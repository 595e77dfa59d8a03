import { describe, expect, test } from 'vitest'
import type { TenantProjection } from '../../../../../src/k8s/objects.ts'
import { verdict } from '../../../../../src/platform/trust-anchor/outcome.ts'
import { withStatus } from '../../../../../src/platform/trust-anchor/status.ts'

const NOW = Date.parse('2026-10-02T09:14:07.500Z')
const BEFORE = '2026-10-01T00:00:00Z'

const projection = (status?: Readonly<Record<string, unknown>>): TenantProjection => ({
  apiVersion: 'internal.cozystack.io/v1alpha1',
  kind: 'TenantProjection',
  metadata: { name: 'x', namespace: 'y', uid: 'u', resourceVersion: '1', generation: 3 },
  spec: { projections: [] },
  ...(status && { status }),
})

const READY = {
  type: 'Ready',
  status: 'True',
  observedGeneration: 3,
  lastTransitionTime: BEFORE,
  reason: 'Projected',
  message: 'published',
}
const GOOD = verdict('Projected', 'published')
const BAD = verdict('SourceNotFound', 'there is no Secret x yet')

/** As `k8s.io/apimachinery/pkg/api/meta/conditions.go`, SetStatusCondition, has it. */
describe('the status', () => {
  test('gets a new transition time when Ready changes', () => {
    const stored = projection({ observedGeneration: 3, conditions: [READY] })
    expect(withStatus(stored, BAD, NOW)?.status?.conditions).toEqual([
      {
        ...READY,
        status: 'False',
        reason: 'SourceNotFound',
        message: 'there is no Secret x yet',
        lastTransitionTime: '2026-10-02T09:14:07Z',
      },
    ])
  })

  test.each([
    ['another reason', { ...READY, status: 'False', reason: 'SourceRejected' }, BAD],
    ['an older generation', { ...READY, observedGeneration: 2 }, GOOD],
  ])('keeps its time when it only has %s', (_, condition, done) => {
    const stored = projection({ observedGeneration: 3, conditions: [condition] })
    expect(withStatus(stored, done, NOW)?.status).toMatchObject({
      observedGeneration: 3,
      conditions: [{ reason: done.reason, message: done.message, lastTransitionTime: BEFORE }],
    })
  })

  /** As kube-apiserver notes who set which field (`metav1.ManagedFieldsEntry`). */
  const setBy = (manager: string) => ({
    manager,
    operation: 'Update',
    apiVersion: 'internal.cozystack.io/v1alpha1',
    fieldsType: 'FieldsV1',
    subresource: 'status',
    fieldsV1: {
      'f:status': {
        'f:conditions': { '.': {}, 'k:{"type":"Ready"}': { '.': {}, 'f:type': {}, 'f:message': {} } },
      },
    },
  })
  const managedBy = (managedFields: unknown, condition: object = READY) => {
    const { metadata, ...stored } = projection({ observedGeneration: 3, conditions: [condition] })
    return { ...stored, metadata: { ...metadata, managedFields: managedFields as [] } }
  }

  test('updates our own message, and keeps its time', () => {
    const stored = managedBy([setBy('kubectl'), setBy('mintonce')], { ...READY, message: 'before' })
    expect(withStatus(stored, GOOD, NOW)?.status).toEqual({ observedGeneration: 3, conditions: [READY] })
  })

  test.each([
    ['another controller', [setBy('cozystack-controller')]],
    ['an unknown writer', undefined],
    [
      'someone else in a status that we also manage',
      [{ ...setBy('mintonce'), fieldsV1: { 'f:status': {} } }],
    ],
  ])('keeps a message written by %s, unless more than the wording differs', (_, managedFields) => {
    const theirs = { ...READY, message: 'all declared projections are published' }
    expect(withStatus(managedBy(managedFields, theirs), GOOD, NOW)).toBeUndefined()
    for (const other of [{ status: 'False' }, { reason: 'SourceRejected' }, { observedGeneration: 2 }]) {
      const next = withStatus(managedBy(managedFields, { ...theirs, ...other }), GOOD, NOW)
      expect(next?.status?.conditions).toMatchObject([{ reason: 'Projected', message: 'published' }])
    }
  })

  test('is written when only observedGeneration is old', () => {
    const stored = projection({ observedGeneration: 2, conditions: [READY] })
    expect(withStatus(stored, GOOD, NOW)?.status).toEqual({ observedGeneration: 3, conditions: [READY] })
  })

  test('keeps other fields and conditions', () => {
    const others = { type: 'Reconciled', status: 'True' }
    const stored = projection({ phase: 'x', observedGeneration: 3, conditions: [others, READY] })
    const { status } = withStatus(stored, BAD, NOW) ?? {}
    expect(status).toMatchObject({ phase: 'x', conditions: [others, { type: 'Ready', status: 'False' }] })
    expect(status?.conditions).toHaveLength(2)
  })

  test.each([
    ['not a list', 'x'],
    ['not objects', ['x', null]],
    ['duplicated', [READY, { ...READY, status: 'Unknown' }]],
  ])('replaces conditions that are %s', (_, conditions) => {
    const stored = projection({ observedGeneration: 3, conditions })
    const next = withStatus(stored, BAD, NOW)
    expect(next?.status?.conditions).toMatchObject([{ type: 'Ready', reason: 'SourceNotFound' }])
  })
})
