import { expect, test } from 'vitest'
import type { KubeFailure } from '../../../../src/core/failure.ts'
import { fail } from '../../../../src/core/result.ts'
import { scriptedApp } from '../../../support/in-memory/scripted-app.ts'

test.each<[KubeFailure, number]>([
  [{ reason: 'kube_overloaded', retryAfterSeconds: 1 }, 200],
  [{ reason: 'kube_unauthenticated' }, 503],
  [{ reason: 'kube_timeout', call: 'get version' }, 503],
])('after %j from Kubernetes, /readyz returns %i', async (failure, status) => {
  const { call } = scriptedApp({ ping: async () => fail(failure) })
  expect((await call('/readyz')).status).toBe(status)
})
