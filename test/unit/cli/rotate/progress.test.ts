import { describe, expect, test } from 'vitest'
import { judgeProgress } from '../../../../cli/rotate/progress.ts'
import type { Anything } from '../../../support/kube.ts'

const down = (name: string, wasServing = true) => ({
  workload: `deployment/${name}`,
  wasServing,
  hasReadyPod: false,
})

function outageOf(restarts: readonly object[], conditions: readonly object[] = []) {
  const login: Anything = {
    metadata: { namespace: 'shop', generation: 1 },
    spec: {},
    status: { restarts, conditions },
  }
  return judgeProgress(login, login).outage
}

describe('the warning about restarted workloads', () => {
  test('names every workload without a ready pod, in the command too', () => {
    expect(outageOf([down('mailer'), { ...down('admin'), hasReadyPod: true }, down('web', false)])).toBe(
      'deployment/mailer, deployment/web have no ready pod yet, and cannot serve until a new one is ready: see "kubectl -n shop get deployment/mailer deployment/web"',
    )
  })

  test('does not blame the restart if none of them was serving', () => {
    expect(outageOf([down('mailer', false), down('web', false)])).toContain('had none before the restart')
  })

  test('names them before the message of a lockout', () => {
    const degraded = { type: 'Degraded', status: 'True', reason: 'PodsLockedOut', message: 'Locked out' }
    expect(outageOf([down('mailer'), down('web')], [degraded])).toBe(
      'deployment/mailer, deployment/web have no ready pod. Locked out',
    )
  })

  test('counts those after the fifth', () => {
    expect(outageOf([...'abcdefg'].map((name) => down(name)))).toMatch(
      /deployment\/e and 2 more have no ready pod yet.* deployment\/e"$/,
    )
  })
})
