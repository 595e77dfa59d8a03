/**
 * The current step of a rotation. The Login controller reports only what it is waiting for, so the step is derived from
 * that.
 */

import type { Login } from '../../k8s/crds/login.ts'
import { findCondition } from './resources.ts'

const TITLES = {
  mint: 'Mint a new password',
  apply: 'Wait for the database to accept it',
  deliver: 'Update the application’s Secret',
  move: 'Wait for the application to switch',
  sessions: 'Wait for old sessions to close',
  revoke: 'Revoke the old password',
}

type StepName = keyof typeof TITLES

export interface DeliveryStep {
  readonly title: string
  readonly state: 'done' | 'current' | 'ahead'
}

/** Returns the step that a rotation has reached. Undefined if none is in progress. */
function findCurrentStep(login: Login): StepName | undefined {
  const reason = findCondition(login, 'Ready')?.reason
  const isRetiring = Boolean(login.status?.retiring?.length) && !login.status?.delivering?.length
  switch (reason) {
    case 'Delivered':
      return undefined
    case 'WaitingForPods':
    case 'Overlapping':
      return 'move'
    case 'WaitingForSessions':
      return 'sessions'
    case 'SecretUnusable':
      return 'deliver'
    case 'WaitingForEngine':
    case 'EngineRefuses':
      return isRetiring ? 'revoke' : 'apply'
    default:
      return isRetiring ? 'move' : 'mint'
  }
}

export function listSteps(login: Login): readonly DeliveryStep[] {
  const current = findCurrentStep(login)
  // With one account, minting itself invalidates the old password. Only an AccountSet reports sessions.
  const hasOldAccount = login.spec.credentials.names.length > 1 || Boolean(login.status?.retiring?.length)
  const isPart = (name: StepName) =>
    name === 'sessions' ? current === name : name !== 'revoke' || hasOldAccount
  const names = (Object.keys(TITLES) as readonly StepName[]).filter(isPart)
  const position = current === undefined ? names.length : names.indexOf(current)
  const stateAt = (index: number) => {
    if (index === position) return 'current'
    return index < position ? 'done' : 'ahead'
  }
  return names.map((name, index) => ({ title: TITLES[name], state: stateAt(index) }))
}
