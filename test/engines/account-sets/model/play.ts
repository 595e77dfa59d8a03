/** Takes the steps of a history, and records what the rules of `promise.ts` need to know about them. */
import { newPassword, type Replica, runOnce } from '../../../support/databases/server.ts'
import { superuserOf } from '../access-kit.ts'
import type { Kit } from '../kit.ts'
import { administratorOf } from './administrator.ts'
import { createCluster } from './cluster.ts'
import type { HolderState, State } from './draw.ts'
import { type AdminUser, HOLDERS, type Holder, type Step } from './history.ts'
import { createPasswords, type Session } from './passwords.ts'

export type Play = Awaited<ReturnType<typeof openPlay>>

export async function openPlay(kit: Kit, replica?: Replica) {
  const stage = await createStage(kit, replica)
  const { administrator, cluster, passwords, outside, unreplicated } = stage
  return {
    administrator,
    cluster,
    passwords,
    outside,
    unreplicated,
    replica,
    /** A `settle` calls `afterReconcile` after each reconciliation. */
    take: (step: Step, afterReconcile: AfterReconcile) => take(stage, step, afterReconcile),
    readState: () => readState(stage),
    tryPasswords: (holder: Holder) => tryPasswords(stage, holder),
    async close(): Promise<void> {
      passwords.closeSessions()
      await cluster.stop()
      await administrator.empty()
      await catchUp(stage)
    },
  }
}

type AfterReconcile = () => Promise<void>
type Stage = Awaited<ReturnType<typeof createStage>>

async function createStage(kit: Kit, replica: Replica | undefined) {
  const server = kit.server()
  const administrator = administratorOf(kit)
  const superuser = await superuserOf(kit)
  await administrator.prepare()
  return {
    kit,
    server,
    administrator,
    superuser,
    replica,
    isReplicaPaused: false,
    /** Those whose password has worked on the primary while the replica was paused. */
    unreplicated: new Set<Holder>(),
    cluster: createCluster(server.endpoint, replica?.port),
    passwords: createPasswords(server, administrator),
    /** What has happened outside mintonce. */
    outside: {
      names: [] as { readonly holder: Holder; readonly name: string }[],
      /** Those whose user may have a privilege that the operator has no record of granting. */
      grantees: new Set<Holder>(),
    },
    adminUser: 'superuser' as AdminUser,
    hasTable: false,
    dump: '',
  }
}

const usernameOf = ({ cluster }: Stage, holder: Holder): string => cluster.namesOf(holder).username

async function readState(stage: Stage): Promise<State> {
  const { administrator, cluster, adminUser } = stage
  const holders: HolderState[] = []
  for (const holder of HOLDERS) {
    holders.push({
      holder,
      level: cluster.levelOf(holder),
      canMint: cluster.canMint(holder),
      isMinted: cluster.isMinted(holder),
      user: await administrator.findUser(usernameOf(stage, holder)),
    })
  }
  if (stage.replica === undefined) return { holders, adminUser, replica: 'absent' }
  return { holders, adminUser, replica: stage.isReplicaPaused ? 'paused' : 'running' }
}

/** Tries every password of the holder, with every name that its user has had. The caller holds or closes each session. */
async function tryPasswords(stage: Stage, holder: Holder): Promise<readonly Session[]> {
  const { passwords, outside } = stage
  const otherNames = outside.names.filter((each) => each.holder === holder).map(({ name }) => name)
  const sessions: Session[] = []
  for (const username of new Set([usernameOf(stage, holder), ...otherNames])) {
    for (const password of passwords.of(holder)) {
      const session = await passwords.logIn(username, password)
      if (session) sessions.push(session)
    }
  }
  return sessions
}

async function take(stage: Stage, step: Step, afterReconcile: AfterReconcile): Promise<unknown> {
  const { cluster, passwords, server } = stage
  cluster.letSecondPass()
  switch (step.do) {
    case 'mint':
      return mint(stage, step.holder)
    case 'mint for everyone':
      for (const holder of HOLDERS.filter(cluster.canMint)) await mint(stage, holder)
      return
    case 'revoke':
      return revoke(stage, step.holder)
    case 'delete the Secret':
      passwords.forgetRevokes(step.holder)
      return cluster.deleteSecret(step.holder)
    case 'let all passwords expire':
      return cluster.letPasswordsExpire()
    case 'revoke expired passwords':
      return revokeExpired(stage)
    case 'list':
      return cluster.setEntry(step.entry, step.level)
    case 'remove':
      return cluster.setEntry(step.entry, undefined)
    case 'dump the server':
      stage.dump = await server.dump()
      return
    case 'restore the dump':
      return restoreDump(stage, step.into === 'an empty server')
    case 'back up the cluster':
      return cluster.backUp()
    case 'restore the cluster':
      passwords.recordRestore()
      for (const holder of HOLDERS) passwords.forgetRevokes(holder)
      if (step.what !== 'Secrets') cluster.restoreSpec()
      if (step.what === 'everything') await cluster.restoreStatus()
      return cluster.restoreSecrets()
    case 'pause the replica':
      stage.isReplicaPaused = true
      return stage.replica?.pause()
    case 'let the replica catch up':
      return catchUp(stage)
    case 'unlock with a new password':
      return unlock(stage, step.holder)
    case 'rename':
      return rename(stage, step.holder)
    case 'set their own password':
      return setOwnPassword(stage, step.holder)
    case 'grant write':
      return grantWrite(stage, step.holder, step.by === 'another grantor')
    case 'open sessions':
      return openSessions(stage)
    case 'change the admin user':
      return changeAdminUser(stage, step.to)
    case 'restart the operator':
      return cluster.restart()
    case 'settle':
      return settle(stage, afterReconcile)
  }
}

async function mint({ kit, cluster, passwords }: Stage, holder: Holder): Promise<void> {
  const text = newPassword()
  const verifier = await kit.verifierOf(text)
  cluster.mint(holder, verifier)
  passwords.add(holder, text, 'minted', verifier)
}

function revoke({ cluster, passwords }: Stage, holder: Holder): void {
  cluster.revoke(holder)
  passwords.recordRevoke(holder)
}

function revokeExpired(stage: Stage): void {
  const { canMint, hasExpired } = stage.cluster
  for (const holder of HOLDERS.filter(canMint).filter(hasExpired)) revoke(stage, holder)
}

async function restoreDump(stage: Stage, isIntoEmptyServer: boolean): Promise<void> {
  const { kit, administrator, passwords, outside, server, dump } = stage
  // Clients are disconnected for a restore.
  passwords.closeSessions()
  if (isIntoEmptyServer) await administrator.empty()
  await server.restore(dump)

  // PostgreSQL keeps the memberships that are newer than the dump, but gets the older ownership markers.
  const keepsNewerGrants = kit.isPostgresql && !isIntoEmptyServer
  for (const holder of HOLDERS) {
    passwords.forgetRevokes(holder)
    passwords.forgetAppliedRevokes(holder)
    if (keepsNewerGrants) outside.grantees.add(holder)
  }
}

async function catchUp(stage: Stage): Promise<void> {
  const { administrator, replica, isReplicaPaused, unreplicated } = stage
  if (replica === undefined) return
  if (isReplicaPaused) await replica.resume()
  await administrator.awaitReplica(replica)
  stage.isReplicaPaused = false
  unreplicated.clear()
}

async function unlock(stage: Stage, holder: Holder): Promise<void> {
  const text = newPassword()
  await stage.administrator.unlock(usernameOf(stage, holder), text)
  stage.passwords.add(holder, text, 'set by an administrator')
}

async function rename(stage: Stage, holder: Holder): Promise<void> {
  const name = await stage.administrator.rename(usernameOf(stage, holder))
  stage.outside.names.push({ holder, name })
  // The ownership marker goes with the role, and the operator creates a new user.
  if (stage.kit.isPostgresql) stage.passwords.forgetAppliedRevokes(holder)
}

async function setOwnPassword(stage: Stage, holder: Holder): Promise<void> {
  const { kit, administrator, passwords } = stage
  for (const password of passwords.of(holder).toReversed()) {
    const session = await passwords.logIn(usernameOf(stage, holder), password)
    if (!session) continue
    const text = newPassword()
    await runOnce(session.client, administrator.setOwnPassword(text))
    // PostgreSQL hides the change from the operator, so the new password lasts as long as the one that it replaces.
    return passwords.add(holder, text, 'their own', kit.isPostgresql ? password.verifier : undefined)
  }
}

async function grantWrite(stage: Stage, holder: Holder, isByOther: boolean): Promise<void> {
  const isNew = await stage.administrator.grantWrite(usernameOf(stage, holder), isByOther)
  if (isNew) stage.outside.grantees.add(holder)
}

async function openSessions(stage: Stage): Promise<void> {
  for (const holder of HOLDERS) {
    for (const session of await tryPasswords(stage, holder)) stage.passwords.hold(session)
  }
}

async function changeAdminUser(stage: Stage, to: AdminUser): Promise<void> {
  const { administrator, cluster, server, superuser } = stage
  const { username, password = '' } = server.endpoint
  if (to === 'least-privilege' && stage.hasTable) await administrator.handOver()
  cluster.setAdminUser(to === 'least-privilege' ? { username, password } : superuser)
  stage.adminUser = to
}

/** The first time, the operator creates the database, and an owner its table. */
async function settle(stage: Stage, afterReconcile: AfterReconcile): Promise<void> {
  // A restore may have brought back the Secret of an expired password.
  revokeExpired(stage)
  await stage.cluster.settle(afterReconcile, stage.isReplicaPaused)
  if (!stage.hasTable) await stage.administrator.createTable(stage.superuser)
  stage.hasTable = true
  if (!stage.isReplicaPaused) return catchUp(stage)
  for (const holder of HOLDERS)
    if ((await stage.administrator.findUser(usernameOf(stage, holder)))?.isLocked === false)
      stage.unreplicated.add(holder)
}
