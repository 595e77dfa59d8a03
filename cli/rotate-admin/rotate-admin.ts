/**
 * `mintonce rotate-admin`: changes the password of an AccountSet's admin user.
 *
 * 1. Take a lock in the database, and only then read the ownership markers and the Secret.
 * 2. Store the new password in the key `next`, or reuse the one that is already there.
 * 3. Change the password on the connection that holds the lock, and log in with it.
 * 4. Promote `next` to `password`.
 *
 * The operator tries both keys, so it can log in after a crash at any step. A compare-and-swap of the Secret could not
 * replace the lock: a stalled run would set its password after a later rotation had finished.
 */

import { CONFIRM_ADVICE } from '../../controllers/core/confirmation.ts'
import { ExplainedError } from '../../controllers/core/message.ts'
import { readText } from '../../controllers/databases/admin-secret/decode.ts'
import { nextKeyOf } from '../../controllers/databases/admin-secret/rotation.ts'
import { IDLE_SECONDS } from '../../controllers/databases/driver.ts'
import type { HostAndPort } from '../../controllers/databases/endpoint.ts'
import { nameOf } from '../../controllers/databases/errors.ts'
import { SERVERS } from '../../controllers/databases/index.ts'
import { isConflict } from '../../controllers/k8s/call-error.ts'
import { visible } from '../../src/core/text.ts'
import { generatePassword } from '../../src/credentials/password.ts'
import type { Format } from '../../src/formats/format.ts'
import { formats } from '../../src/formats/index.ts'
import { RotationError } from './error.ts'
import { requireHolder } from './holder.ts'
import { requireNoOtherWriter, warnOfPossibleWriters } from './other-writers.ts'
import { checkReaders } from './readers.ts'
import { waitForReplicas } from './replicas.ts'
import { type Candidate, readNext, withNext, withNextPromoted } from './secret.ts'
import type { Session } from './servers/session.ts'
import type { RotateAdminServices } from './services.ts'
import { requireUnsharedUser } from './shared-user.ts'
import { findTarget, logIn, type Target } from './target.ts'

export interface RotateAdminOptions {
  readonly namespace: string
  readonly name: string
  readonly allowSuperuser: boolean
  readonly isForced?: boolean
}

/** How long to wait for the lock: long enough for the server to disconnect a run that has stalled. */
const LOCK_WAIT_MS = (IDLE_SECONDS + 30) * 1000
const LOCK_POLL_MS = 500

/** Rotates the admin password, and returns the exit code. */
export async function rotateAdmin(
  services: RotateAdminServices,
  options: RotateAdminOptions,
): Promise<number> {
  try {
    const target = await findTarget(services.cluster, options.namespace, options.name)
    if (!options.isForced) requireUnsharedUser(target.set, target.neighbors)
    await services.withRoute(target.endpoint, target.set.spec.server, (host) =>
      lockAndRotate(services, target, host, options),
    )
    return 0
  } catch (error) {
    if (!(error instanceof ExplainedError)) throw error
    services.printError(visible(error.message))
    return 1
  }
}

async function lockAndRotate(
  services: RotateAdminServices,
  target: Target,
  host: HostAndPort,
  { allowSuperuser }: RotateAdminOptions,
): Promise<void> {
  const { session, accepted } = await logIn(services.openSession, target, host)
  try {
    const { isSuperuser, warnings } = await session.inspect()
    if (isSuperuser && !allowSuperuser)
      throw new RotationError(
        `the admin user ${JSON.stringify(target.endpoint.username)} is a superuser or a cloud provider's master user. If the Secret were lost, no other user might be able to reset its password. Use a least-privilege admin user (docs/databases/admin-user.md), or add --allow-superuser`,
      )
    await takeLock(services, session)
    await requireHolder(services.cluster, target, session)
    await rotate(services, target, { host, session, accepted })
    for (const warning of warnings) services.printError(`warning: ${visible(warning)}`)
  } finally {
    session.close()
  }
}

async function takeLock({ now, sleep, print }: RotateAdminServices, session: Session): Promise<void> {
  const deadline = now() + LOCK_WAIT_MS
  let holder = await session.tryLock()
  if (holder !== undefined) print(`Waiting for the rotation lock, which is held by ${visible(holder)}.`)
  while (holder !== undefined) {
    if (now() >= deadline)
      throw new RotationError(
        `the rotation lock is still held by ${holder}. Terminate that connection, and run the command again`,
      )
    // The jitter separates two runs that keep yielding to each other.
    await sleep(LOCK_POLL_MS * (1 + Math.random()))
    holder = await session.tryLock()
  }
}

interface Locked {
  readonly host: HostAndPort
  readonly session: Session
  readonly accepted: Candidate
}

async function rotate(services: RotateAdminServices, target: Target, locked: Locked): Promise<void> {
  const { cluster, now, print } = services
  const { set, endpoint } = target
  const { server } = set.spec
  const { accepted } = locked
  const { key } = accepted
  const secretName = `Secret ${set.metadata.namespace}/${server.adminSecret}`

  const before = await target.readSecret()
  requireNoOtherWriter(before, key)
  const reused = readNext(before, key)
  const password = reused ?? generatePassword(services)
  const staged = withNext(before, key, password, now())
  const promoted = withNextPromoted(server, staged, accepted, now())
  const followers = checkReaders(target.readers, endpoint, { before, staged, promoted, password })

  const warning = warnOfPossibleWriters(before, key)
  if (warning) services.printError(`warning: ${visible(warning)}`)
  if (accepted.previousKey !== undefined)
    print(
      `The server has the earlier password from the key ${accepted.previousKey}, as it would after a restore or a failover.`,
    )
  const stored = reused === undefined ? await cluster.updateSecret(staged, before) : before
  print(
    reused === undefined
      ? `Stored a new password in the key ${nextKeyOf(key)} of ${secretName}.`
      : `Resuming an unfinished rotation with the password in the key ${nextKeyOf(key)} of ${secretName}.`,
  )
  try {
    await changePassword(services, target, locked, password)
    await waitForReplicas(services, server, {
      ...endpoint,
      password,
      replicas: followers.flatMap(({ replicas }) => replicas),
    })
    await cluster
      .updateSecret(withNextPromoted(server, stored, accepted, now()), stored)
      .catch(async (error: unknown) => {
        // Behind a pooler, another run may have finished this rotation: see `changePassword`.
        const isPromoted = isConflict(error) && readText(await target.readSecret(), key) === password
        if (!isPromoted) throw error
      })
  } catch (error) {
    if (!(error instanceof ExplainedError)) throw error
    const cause = isConflict(error) ? `${secretName} was changed during the rotation` : error.message
    throw new RotationError(
      `${cause.replace(/\.$/, '')}. The operator tries both ${key} and ${nextKeyOf(key)}, so keep both keys, and run the command again to finish the rotation`,
    )
  }
  print(
    `Moved the new password to the key ${key}. It is used by AccountSet ${followers.map(({ name }) => name).join(', ')}.`,
  )
  services.printError(
    `warning: any other copy of this password is now out of date, including backups of ${secretName}`,
  )
  for (const { metadata } of target.neighbors)
    services.printError(
      `warning: AccountSet ${metadata.name} uses the same server with another Secret. If it has the same admin user, it is now locked out: set its spec.server.adminSecret to ${server.adminSecret}. ${CONFIRM_ADVICE}`,
    )
}

async function changePassword(
  services: RotateAdminServices,
  { endpoint }: Target,
  { session, host }: Locked,
  password: string,
): Promise<void> {
  const { engine, username } = endpoint
  const format = formats.get(SERVERS[engine].format) as Format
  await session.setVerifier(await format.derive({ username, password }, services))
  // Until `next` is promoted, any other run can only set the same password, so the lock is no longer essential.
  if (session.locksReserveConnection) session.close()

  const newSession = await services.openSession({ ...endpoint, password }, host)
  newSession.close()
  services.print(
    `Changed the password of ${visible(JSON.stringify(username))} on ${nameOf(host)}, and logged in with it.`,
  )
}
