/**
 * Draws a history while it is played, so that each step has something to act on. The same seed and the same operator
 * give the same history.
 */
import { ACCESS_LEVELS, type Access } from '../../../../src/k8s/crds/account-set.ts'
import { pick, type Random, seeded } from '../../../support/fuzz/http.ts'
import type { ServerUser } from './administrator.ts'
import { type AdminUser, ENTRIES, type Entry, entryOf, HOLDERS, type Holder, type Step } from './history.ts'

export interface HolderState {
  readonly holder: Holder
  /** Undefined if the AccountSet does not list the holder. */
  readonly level: Access | undefined
  readonly canMint: boolean
  /** Its Secret has the verifier of a minted password. */
  readonly isMinted: boolean
  readonly user: ServerUser | undefined
}

/** What exists before a step. */
export interface State {
  readonly holders: readonly HolderState[]
  readonly adminUser: AdminUser
  readonly replica: 'absent' | 'running' | 'paused'
}

/** A kind of step. It returns all steps of that kind that are possible now. */
type Card = (state: State) => readonly Step[]

const forHolders =
  (stepsFor: (state: HolderState) => readonly Step[] | false): Card =>
  ({ holders }) =>
    holders.flatMap((each) => stepsFor(each) || [])

const listAt = (holder: Holder, levels: readonly Access[]): readonly Step[] =>
  levels.map((level) => ({ do: 'list', entry: entryOf(holder), level }))

const canLogIn = ({ user }: HolderState): boolean => user?.isLocked === false
const isRevocable = ({ canMint, isMinted }: HolderState): boolean => canMint && isMinted

const mint = forHolders(({ holder, canMint }) => canMint && [{ do: 'mint', holder }])
const mintForEveryone: Card = ({ holders }) =>
  holders.some(({ canMint, isMinted }) => canMint && !isMinted) ? [{ do: 'mint for everyone' }] : []
const revoke = forHolders((each) => isRevocable(each) && [{ do: 'revoke', holder: each.holder }])
const expire: Card = ({ holders }) => (holders.some(isRevocable) ? [{ do: 'let all passwords expire' }] : [])
const deleteSecret = forHolders(({ holder, isMinted }) => isMinted && [{ do: 'delete the Secret', holder }])

const add = forHolders(({ holder, level }) => !level && listAt(holder, ACCESS_LEVELS))
const remove: Card = ({ holders }) =>
  ENTRIES.filter((entry) =>
    holders.some(({ holder, level, isMinted }) => entryOf(holder) === entry && level && isMinted),
  ).map((entry) => ({ do: 'remove', entry }))
const raise = forHolders(
  ({ holder, level }) => !!level && listAt(holder, ACCESS_LEVELS.slice(ACCESS_LEVELS.indexOf(level) + 1)),
)
const lower = forHolders(
  ({ holder, level, isMinted }) =>
    !!level && isMinted && listAt(holder, ACCESS_LEVELS.slice(0, ACCESS_LEVELS.indexOf(level))),
)

const backUp: Card = () => [{ do: 'dump the server' }, { do: 'back up the cluster' }]
const restoreDump: Card = () => [
  { do: 'restore the dump', into: 'an empty server' },
  { do: 'restore the dump', into: 'the running server' },
]
const restoreCluster: Card = () => [
  { do: 'restore the cluster', what: 'Secrets' },
  { do: 'restore the cluster', what: 'Secrets and spec' },
  { do: 'restore the cluster', what: 'everything' },
]

const unlock = forHolders(
  ({ holder, user }) => user?.isLocked === true && [{ do: 'unlock with a new password', holder }],
)
const rename = forHolders(({ holder, user }) => user?.isAtOtherHost === false && [{ do: 'rename', holder }])
const setOwnPassword = forHolders(
  (each) => canLogIn(each) && [{ do: 'set their own password', holder: each.holder }],
)
const grantWrite = forHolders(
  (each) =>
    canLogIn(each) && [
      { do: 'grant write', holder: each.holder, by: 'the superuser' },
      { do: 'grant write', holder: each.holder, by: 'another grantor' },
    ],
)

const changeAdminUser: Card = ({ adminUser }) => [
  { do: 'change the admin user', to: adminUser === 'superuser' ? 'least-privilege' : 'superuser' },
]
const restart: Card = () => [{ do: 'restart the operator' }]

const toggleReplica: Card = ({ replica }) => [
  { do: replica === 'paused' ? 'let the replica catch up' : 'pause the replica' },
]
const backUpCluster: Card = () => [{ do: 'back up the cluster' }]

/** Unlike independent draws, a deck gives even a short history nearly every kind of step. */
const DECK: readonly Card[] = [
  ...[mint, mint, mint, mintForEveryone, mintForEveryone, revoke, revoke, revoke, expire, deleteSecret],
  ...[add, add, add, remove, remove, raise, lower, lower],
  ...[backUp, restoreDump, restoreCluster, restoreCluster],
  ...[unlock, unlock, rename, setOwnPassword, grantWrite, grantWrite],
  ...[changeAdminUser, restart],
]

/** It leaves out the manual changes and the dumps, which a replica only repeats. */
const DECK_WITH_REPLICA: readonly Card[] = [
  ...[mint, mint, mint, mintForEveryone, mintForEveryone, revoke, revoke, revoke, revoke, deleteSecret],
  ...[add, remove, backUpCluster, restoreCluster, restoreCluster, restart],
  ...[toggleReplica, toggleReplica, toggleReplica],
]

/** Most defects need several steps on the same user. */
const CHANCE_OF_SAME_USER = 0.6
const CHANCE_OF_SETTLING = 0.5

const SETTLE: Step = { do: 'settle' }

/** Afterwards everybody has a password, and both backups exist. */
function drawOpening(random: Random): readonly Step[] {
  const phases: readonly (readonly Step[])[] = [
    [{ do: 'change the admin user', to: pick(random, ['superuser', 'least-privilege']) }],
    [...ENTRIES.map((entry): Step => ({ do: 'list', entry, level: pick(random, ACCESS_LEVELS) })), SETTLE],
    [{ do: 'mint for everyone' }, SETTLE],
  ]
  // A backup of the cluster may be older than the entries or than their passwords.
  const phasesBeforeBackup = pick(random, [1, 2, 3, 3])
  return [
    ...phases.toSpliced(phasesBeforeBackup, 0, [{ do: 'back up the cluster' }]).flat(),
    { do: 'dump the server' },
  ]
}

/** The replica pauses while one user is locked, and so misses that user's next password and its revocation. */
function drawLag(random: Random): readonly Step[] {
  const holder = pick(random, HOLDERS)
  const revoking: readonly Step[] = [{ do: 'revoke', holder }, SETTLE]
  return [...revoking, { do: 'pause the replica' }, { do: 'mint', holder }, SETTLE, ...revoking]
}

/** Every history ends with a restore across all its revocations. */
const endingOf = (hasReplica: boolean): readonly Step[] => [
  ...(hasReplica ? ([{ do: 'let the replica catch up' }, SETTLE] as const) : []),
  { do: 'restore the cluster', what: 'Secrets and spec' },
  SETTLE,
]

const isFilled = <T>(items: readonly T[]): items is readonly [T, ...T[]] => items.length > 0

function holdersIn(step: Step | undefined): readonly Holder[] {
  if (step && 'holder' in step) return [step.holder]
  const entry: Entry | undefined = step && 'entry' in step ? step.entry : undefined
  return HOLDERS.filter((holder) => entryOf(holder) === entry)
}

function createDealer(random: Random): (state: State) => Step {
  let cards: Card[] = []
  let lastHolders: readonly Holder[] = []

  /** Returns the steps of a random card among those that are left and possible. */
  function takeCard(state: State): readonly [Step, ...Step[]] {
    const possible = cards.flatMap((card, index) => {
      const steps = card(state)
      return isFilled(steps) ? { index, steps } : []
    })
    if (!isFilled(possible)) {
      cards = [...(state.replica === 'absent' ? DECK : DECK_WITH_REPLICA)]
      return takeCard(state)
    }
    const { index, steps } = pick(random, possible)
    cards.splice(index, 1)
    return steps
  }

  return (state) => {
    const steps = takeCard(state)
    const related = steps.filter((step) => holdersIn(step).some((each) => lastHolders.includes(each)))
    const step = pick(random, isFilled(related) && random() < CHANCE_OF_SAME_USER ? related : steps)
    if (holdersIn(step).length > 0) lastHolders = holdersIn(step)
    return step
  }
}

/** These let somebody in before the operator runs. The operator must notice that with and without a session. */
const opensWayIn = (step: Step): boolean =>
  step.do === 'unlock with a new password' || step.do === 'restore the dump'

/** The caller takes each step before it asks for the next. */
export async function* drawHistory(
  seed: number,
  length: number,
  readState: () => Promise<State>,
): AsyncGenerator<Step> {
  const random = seeded(seed)
  yield* drawOpening(random)
  const hasReplica = (await readState()).replica !== 'absent'
  if (hasReplica) yield* drawLag(random)
  const deal = createDealer(random)
  for (let count = 1; count <= length; count++) {
    const step = deal(await readState())
    yield step
    if (step.do === 'let all passwords expire') yield { do: 'revoke expired passwords' }
    if (opensWayIn(step) && random() < 0.5) yield { do: 'open sessions' }
    if (count === length || random() < CHANCE_OF_SETTLING) yield SETTLE
  }
  yield* endingOf(hasReplica)
}
