/**
 * The current step of a rotation. The Login controller reports only what it is waiting for, so the step is derived from
 * that.
 */

import { isRevoking, type Login } from '../../k8s/crds/login.ts'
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
  const { delivering = [], retiring = [] } = login.status ?? {}
  const reason = findCondition(login, 'Ready')?.reason
  switch (reason) {
    // The Login controller reports an invalid schedule only after it has served every request.
    case 'Invalid':
    case 'Delivered':
    case 'Revoked':
      return undefined
    case 'WaitingForPods':
    case 'Overlapping':
      return 'move'
    case 'WaitingForSessions':
      return 'sessions'
    case 'WaitingForEngine':
    case 'EngineRefuses':
      if (isRevoking(login)) return 'revoke'
      return waitsForUnchangedAccount(login) ? undefined : 'apply'
    case 'WaitingForRollout':
    case 'WaitingForHelper':
    case 'BackingOff':
    case 'RotationBlocked':
      return retiring.length > 0 ? 'move' : 'mint'
    default:
      // The other problems can also occur between rotations.
      if (delivering.length > 0) return 'deliver'
      return retiring.length > 0 ? 'move' : undefined
  }
}

/** Whether the Login waits for its active account, although a rotation would mint for the other one. */
const waitsForUnchangedAccount = ({ spec, status }: Login): boolean =>
  spec.credentials.names.length > 1 &&
  status?.active !== undefined &&
  status.waitingFor === `credential/${status.active.name}`

/** Lists the steps of the rotation that is in progress. The list is empty if there is none. */
export function listSteps(login: Login): readonly DeliveryStep[] {
  const current = findCurrentStep(login)
  if (current === undefined) return []
  // With one account, minting itself invalidates the old password. Only an AccountSet reports sessions.
  const hasOldAccount = login.spec.credentials.names.length > 1 || Boolean(login.status?.retiring?.length)
  const isPart = (name: StepName) =>
    name === 'sessions' ? current === name : name !== 'revoke' || hasOldAccount
  const names = (Object.keys(TITLES) as readonly StepName[]).filter(isPart)
  const position = names.indexOf(current)
  const stateAt = (index: number) => {
    if (index === position) return 'current'
    return index < position ? 'done' : 'ahead'
  }
  return names.map((name, index) => ({ title: TITLES[name], state: stateAt(index) }))
}
