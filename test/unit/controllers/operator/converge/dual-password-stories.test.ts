/** Seeded stories of one user with two passwords: mints, revokes, lost and restored Secrets, intruders, and an operator that dies. */
import { expect, test } from 'vitest'
import type { Change } from '../../../../../controllers/databases/change.ts'
import type { DesiredPassword, DualAccount } from '../../../../../controllers/databases/desired-user.ts'
import {
  type OwnershipMarker,
  readMarker,
  writeMarker,
} from '../../../../../controllers/databases/ownership-marker.ts'
import { plan } from '../../../../../controllers/operator/converge/plan.ts'
import type { UserStep } from '../../../../../controllers/operator/converge/plan-types.ts'
import { toTimestamp } from '../../../../../src/core/text.ts'
import { valueId } from '../../../../../src/credentials/secret/value-location.ts'
import { seeded } from '../../../../support/fuzz/http.ts'
import { sized } from '../../../../support/soak.ts'

const owner = 'db/blog'
const STORIES = sized({ usual: 100, soak: 2000 })

function createStory(isAdopted: boolean) {
  let count = 0
  const newVerifier = () => `*${String(++count).padStart(40, '0')}`
  const unissued = (credential: string): DualAccount => ({
    credential,
    password: { is: 'notIssued' },
    secretVersion: '',
  })
  const byHand = isAdopted ? newVerifier() : undefined
  const server = {
    verifiers: byHand ? [byHand] : [],
    isLocked: !isAdopted,
    marker: { owner } as OwnershipMarker,
    sessions: new Set<number>(),
  }
  const accounts = [unissued('a'), unissued('b')]
  /** The password that each account's client has, and the sessions that a revoke has yet to end. */
  const working: (string | undefined)[] = [byHand, undefined]
  const doomed = new Set<number>()
  /** For each account: its state after each mint. */
  const backups = accounts.map((): { at: string; account: DualAccount }[] => [])
  const restored = [false, false]
  const momentOf = (index: number) => ({
    credential: accounts[index]?.credential,
    at: toTimestamp(++count * 1000),
    follows: [],
  })

  /** MySQL stores the note and changes the user in two statements. */
  function statementsOf(step: UserStep): readonly (() => void)[] {
    if (step.do === 'finishRevoke')
      return [
        ...statementsOf(step.removal),
        () => server.sessions.clear(),
        ...statementsOf({ do: 'writeMarker', marker: step.finished }),
      ]
    const store =
      'marker' in step ? [() => Object.assign(server, { marker: readMarker(writeMarker(step.marker)) })] : []
    return [...store, () => Object.assign(server, effectOf(step))]
  }

  /** True if the operator has finished within so many statements. */
  function operate(statements: number): boolean {
    for (let left = statements; ;) {
      const { steps } = plan({
        server: { engine: 'mariadb' },
        owner,
        desired: { username: 'blog', password: { is: 'dual', accounts } },
        found: { ...server, verifiers: server.verifiers.toSorted(), actsAs: [], privileges: [] },
        hasSessions: server.sessions.size > 0,
        now: count * 1000,
      })
      if (steps.length === 0) return true
      for (const run of steps.flatMap(statementsOf)) {
        if (left-- === 0) return false
        run()
      }
    }
  }

  function write(index: number, password: DesiredPassword, more: Partial<DualAccount> = {}): void {
    accounts[index] = { ...(accounts[index] as DualAccount), password, ...more }
    working[index] = password.is === 'live' ? password.verifier : undefined
    restored[index] = false
  }

  function expectSettled(): void {
    expect(operate(20)).toBe(true)
    const admitted = server.isLocked ? [] : server.verifiers
    expect(admitted.toSorted()).toEqual(working.filter(Boolean).sort())
    expect([...doomed].filter((session) => server.sessions.has(session))).toEqual([])
    doomed.clear()
  }

  const actions = {
    mint(index: number) {
      const verifier = newVerifier()
      const minted = momentOf(index)
      write(index, { is: 'live', id: valueId(verifier), verifier, minted })
      backups[index]?.push({ at: minted.at, account: accounts[index] as DualAccount })
    },
    retire: (index: number) => write(index, { is: 'revoked', id: `retirement-${++count}` }),
    revoke(index: number) {
      const id = `revoke-${++count}`
      write(index, { is: 'revoked', id, revocation: { id, ...momentOf(index) } }, { fullRevokeId: id })
      for (const session of server.sessions) doomed.add(session)
    },
    /** The operator may be in the middle of the revocation. The restore changes no password on the server. */
    restore(index: number) {
      const { password, fullRevokeId } = accounts[index] as DualAccount
      const isRecorded = server.marker.revocations?.some(({ id }) => id === fullRevokeId)
      const isRevoking = password.is === 'revoked' && password.id === fullRevokeId && isRecorded
      if (!isRevoking) expectSettled()
      const revokedAt =
        server.marker.revocations?.find(({ credential }) => credential === accounts[index]?.credential)?.at ??
        ''
      const backup = backups[index]?.findLast((each) => each.at < revokedAt)
      if (backup) accounts[index] = backup.account
      restored[index] ||= backup !== undefined
    },
    connect() {
      if (!server.isLocked && server.verifiers.length > 0) server.sessions.add(++count)
    },
    loseSecret(index: number) {
      expectSettled()
      accounts[index] = unissued(index === 0 ? 'a' : 'b')
    },
    /** A session puts its own password in place of a minted one. */
    intrude(index: number) {
      expectSettled()
      const isMinted = accounts[index]?.password.is === 'live' && !restored[index]
      if (isMinted)
        server.verifiers = server.verifiers.map((each) => (each === working[index] ? newVerifier() : each))
    },
    /** A rotation ends no session. */
    rotate(index: number) {
      expectSettled()
      const sessions = [...server.sessions]
      actions.mint(index)
      expectSettled()
      actions.retire(1 - index)
      expectSettled()
      expect([...server.sessions]).toEqual(sessions)
    },
  }
  return { actions, operate, expectSettled }
}

function effectOf(change: Change): object {
  if (change.do === 'setPasswords') return { verifiers: [...change.verifiers], isLocked: change.isLocked }
  return change.do === 'lock' ? { isLocked: true } : {}
}

test('eventually only the expected passwords work, and no session survives a revocation', () => {
  for (let seed = 1; seed <= STORIES; seed++) {
    const random = seeded(seed)
    const below = (limit: number) => Math.floor(random() * limit)
    const { actions, operate, expectSettled } = createStory(seed % 2 === 0)
    const names = Object.keys(actions) as (keyof typeof actions)[]
    const told: string[] = []
    try {
      expectSettled()
      for (let turn = 0; turn < 25; turn++) {
        const [name = 'mint', index, statements] = [names[below(names.length)], below(2), below(9)]
        told.push(`${name} ${index}, then ${statements} statements`)
        actions[name](index)
        operate(statements)
      }
      expectSettled()
    } catch (cause) {
      throw new Error(`story ${seed}: ${told.join('; ')}`, { cause })
    }
  }
})
