/** The Kubernetes side of a history, in memory: the AccountSet, its Secrets, their backup, and the operator's process. */
import { isDeepStrictEqual } from 'node:util'
import type { Endpoint } from '../../../../controllers/databases/endpoint.ts'
import { openDatabase } from '../../../../controllers/operator/connections/open-database.ts'
import { createPool } from '../../../../controllers/operator/connections/pool.ts'
import { createDatabaseCache } from '../../../../controllers/operator/reconcile/database-cache.ts'
import { type Memory, reconcileAccountSet } from '../../../../controllers/operator/reconcile/reconcile.ts'
import { toTimestamp } from '../../../../src/core/text.ts'
import { sleep } from '../../../../src/core/time-limit.ts'
import type { Access, AccountSet, AccountSetStatus } from '../../../../src/k8s/crds/account-set.ts'
import type { Login } from '../../../support/databases/server.ts'
import { createWorld, RESYNC_MS, secretWith } from '../../../support/in-memory/operator-world.ts'
import { createTeamWorld, HOUR_MS } from '../../../support/in-memory/team-world.ts'
import { type Anything, decode } from '../../../support/kube.ts'
import { type Entry, type Holder, isPerson } from './history.ts'

export const DATABASE = 'shop'
export const TEAM = 'analysts'
/** Of every password. The team's world gives its people the same. */
const LIFETIME_MS = 8 * HOUR_MS
const MAX_RECONCILES = 300
const RECONCILES_WHILE_PAUSED = 4
/** A busy machine can cause these. The status then keeps its earlier rows, which say nothing about the present. */
const TRANSIENT_REASONS = ['TimedOut', 'Unreachable']

export type Cluster = ReturnType<typeof createCluster>

export function createCluster({ engine, host, port }: Endpoint, replicaPort?: number) {
  // Each pass waits for its preparation, however slow the machine is.
  const timing = { now: () => world.services.now(), waitMs: HOUR_MS }
  const pool = createPool()
  const world = createTeamWorld({
    engine,
    privileges: {},
    openDatabase: (endpoint) => openDatabase(endpoint, { pool, timing }),
  })
  const server = { engine, host, port, database: DATABASE, createDatabase: true, tls: { mode: 'disable' } }
  const replicas = replicaPort === undefined ? [] : [`${host}:${replicaPort}`]
  world.edit({ server: { ...server, replicas, adminSecret: 'admin' }, teams: [] })
  const neighbor = createWorld([{ name: 'neighbor' }], 'neighbor', world.services.openDatabase)
  neighbor.edit({ server: { ...world.set().spec.server, database: 'my_app', createDatabase: false } })

  const status = (): AccountSetStatus | undefined => world.set().status
  return {
    status,
    ...createSpec(world),
    ...createMintService(world),
    ...createBackup(world),
    ...createOperator(world, neighbor),
    setAdminUser(adminUser: Login) {
      for (const each of [world, neighbor]) each.store(secretWith('admin', { ...adminUser }))
    },
  }
}

type World = ReturnType<typeof createTeamWorld>

function createSpec(world: World) {
  /** Without a level, the entry leaves the list. */
  function setEntry(entry: Entry, access: Access | undefined): void {
    const others = world.set().spec.accounts?.filter(({ name }) => name !== entry) ?? []
    if (entry === 'team') world.edit({ teams: access ? [{ name: TEAM, maxTTL: '8h', access }] : [] })
    else world.edit({ accounts: access ? [...others, { name: entry, access }] : others })
  }

  /** Undefined if the AccountSet does not list the holder. */
  function levelOf(holder: Holder): Access | undefined {
    const { accounts, teams } = world.set().spec
    return (isPerson(holder) ? teams?.[0] : accounts?.find(({ name }) => name === holder))?.access
  }
  return { setEntry, levelOf }
}

/** What the mint service does to the Secrets. */
function createMintService(world: World) {
  const deadlines = new Map<string, number>()
  const secretOf = (holder: Holder): Anything =>
    isPerson(holder) ? world.member(holder).secret() : world.secret(holder)
  const verifierOf = (holder: Holder): string => decode(secretOf(holder)?.data.password ?? '')
  const canMint = (holder: Holder): boolean => world.secret(isPerson(holder) ? TEAM : holder) !== undefined

  function mint(holder: Holder, verifier: string): void {
    const deadline = world.services.now() + LIFETIME_MS
    deadlines.set(verifier, deadline)
    if (isPerson(holder)) world.member(holder).mint(verifier)
    else world.mint(holder, { expiresAt: toTimestamp(deadline) }, verifier)
  }

  function revoke(holder: Holder): void {
    if (isPerson(holder)) world.member(holder).revoke()
    else world.revoke(holder)
  }

  const hasExpired = (holder: Holder): boolean =>
    (deadlines.get(verifierOf(holder)) ?? Number.POSITIVE_INFINITY) <= world.services.now()

  return {
    canMint,
    mint,
    revoke,
    hasExpired,
    verifierOf,
    isMinted: (holder: Holder): boolean => deadlines.has(verifierOf(holder)),
    deleteSecret: (holder: Holder): void => world.remove(secretOf(holder)),
    namesOf: (holder: Holder): { readonly credential: string; readonly username: string } =>
      isPerson(holder) ? world.member(holder) : { credential: `orders.${holder}`, username: holder },
    versionOf: (holder: Holder): string | undefined => secretOf(holder)?.metadata.resourceVersion,
    /** Timestamps have whole seconds, and no two steps happen at once. */
    letSecondPass(): void {
      world.clock.aheadMs += 1000
    },
    letPasswordsExpire(): void {
      world.clock.aheadMs += LIFETIME_MS + HOUR_MS
    },
    /** How far the cluster's clock is ahead of the real one, which the server uses. */
    clockAheadMs: (): number => world.clock.aheadMs,
  }
}

function createBackup(world: World) {
  const accountSecrets = () => [...world.secrets.values()].filter(({ metadata }) => metadata.name !== 'admin')
  let backup: { readonly set: AccountSet; readonly secrets: readonly Anything[] } = {
    set: world.set(),
    secrets: [],
  }

  return {
    backUp(): void {
      backup = { set: world.set(), secrets: accountSecrets() }
    },
    /** Later Secrets are lost. */
    restoreSecrets(): void {
      for (const secret of accountSecrets()) world.remove(secret)
      for (const secret of backup.secrets) world.store(secret)
    },
    restoreSpec: () => void world.edit(backup.set.spec),
    async restoreStatus(): Promise<void> {
      await world.services.cluster.setStatus(world.set(), backup.set.status ?? { observedGeneration: 0 })
    },
  }
}

/** The neighbor is another AccountSet with the same admin user, so the two pass their connections back and forth. */
function createOperator(world: World, neighbor: ReturnType<typeof createWorld>) {
  const start = ({ services }: typeof neighbor): Memory => ({
    databaseCache: createDatabaseCache(services),
    retries: 0,
  })
  let memory = start(world)
  let neighborMemory = start(neighbor)
  const stop = () => Promise.all([memory.databaseCache.close(), neighborMemory.databaseCache.close()])

  async function restart(): Promise<void> {
    await stop()
    memory = start(world)
    neighborMemory = start(neighbor)
  }

  async function checkNeighbor(): Promise<void> {
    neighbor.clock.aheadMs = world.clock.aheadMs
    await reconcileAccountSet(neighbor.services, neighbor.watched(), neighborMemory)
    const { reason, message } = neighbor.ready()
    if (!['Applied', ...TRANSIENT_REASONS].includes(reason))
      throw new Error(`the neighbor is not ready: ${message}`)
  }

  /**
   * Reconciles now and from the next resync on, until the status stays the same and nothing is on its way. While the replica is
   * paused, revocations stay pending, so a few more reconciliations must do.
   */
  async function settle(afterReconcile: () => Promise<void>, isReplicaPaused: boolean): Promise<void> {
    // A change of a Secret is reconciled before the resync, which may skip the other accounts.
    await reconcileAccountSet(world.services, world.watched(), memory)
    await afterReconcile()
    world.clock.aheadMs += RESYNC_MS
    await checkNeighbor()
    for (let count = 0; count < MAX_RECONCILES; count++) {
      const before = world.set().status
      const { peopleDelay = RESYNC_MS } = await reconcileAccountSet(world.services, world.watched(), memory)
      await afterReconcile()
      const { status } = world.set()
      const isPending = JSON.stringify(status).includes('"Pending"') || peopleDelay < RESYNC_MS / 2
      const awaitsReplica = isReplicaPaused && count >= RECONCILES_WHILE_PAUSED
      const isWorking = (isPending && !awaitsReplica) || TRANSIENT_REASONS.includes(world.ready()?.reason)
      if (!isWorking && isDeepStrictEqual(before, status)) return
      world.clock.aheadMs += Math.min(peopleDelay, 1000)
      // The server takes real time to end a session, or to finish a preparation.
      await sleep(count)
    }
    throw new Error(`the status does not settle: ${JSON.stringify(world.logged.slice(-3))}`)
  }
  return { restart, settle, stop }
}
