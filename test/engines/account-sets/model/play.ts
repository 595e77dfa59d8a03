/** Takes the steps of a history, and remembers every password that has existed in it. */
import { type Client, newPassword, runOnce } from '../../../support/databases/server.ts'
import { superuserOf } from '../access-kit.ts'
import { type Kit, REFUSED } from '../kit.ts'
import { administratorOf } from './administrator.ts'
import { createCluster, DATABASE } from './cluster.ts'
import type { Holder, OperatorLogin, Step } from './history.ts'

export interface Password {
  readonly holder: Holder
  readonly text: string
  /** Where it came from, for a failure's message. */
  readonly origin: string
  /** It may work while the holder's Secret has this verifier. Without one, it should never work. */
  readonly verifier?: string | undefined
}

export type Play = Awaited<ReturnType<typeof openPlay>>

export async function openPlay(kit: Kit) {
  const server = kit.server()
  const administrator = administratorOf(kit)
  const cluster = createCluster(server.endpoint)
  const passwords: Password[] = []
  /** The names that users have got by hand. */
  const otherNames: { readonly holder: Holder; readonly name: string }[] = []
  const superuser = await superuserOf(kit)
  const least = { username: server.endpoint.username, password: server.endpoint.password ?? '' }
  await administrator.prepare()
  let hasTable = false
  let dump = ''

  const usernameOf = (holder: Holder) => cluster.namesOf(holder).username
  const hasUser = async (holder: Holder) => (await administrator.isLocked(usernameOf(holder))) !== undefined

  function remember(holder: Holder, text: string, how: string, verifier?: string): void {
    const number = passwords.filter((each) => each.holder === holder).length + 1
    passwords.push({ holder, text, verifier, origin: `${holder}'s password ${number} (${how})` })
  }

  /** Undefined if the server refuses the password. */
  async function logIn(username: string, { text }: Password): Promise<Client | undefined> {
    return server.connect(username, text, { database: DATABASE }).catch((error: unknown) => {
      if (REFUSED.test(String(error))) return undefined
      throw error
    })
  }

  async function mint(holder: Holder): Promise<void> {
    if (!cluster.canMint(holder)) return
    const text = newPassword()
    const verifier = await kit.verifierOf(text)
    cluster.mint(holder, verifier)
    remember(holder, text, 'minted', verifier)
  }

  async function unlock(holder: Holder): Promise<void> {
    if (!(await administrator.isLocked(usernameOf(holder)))) return
    const text = newPassword()
    await administrator.unlock(usernameOf(holder), text)
    remember(holder, text, 'set by hand')
  }

  async function rename(holder: Holder): Promise<void> {
    if (await hasUser(holder))
      otherNames.push({ holder, name: await administrator.rename(usernameOf(holder)) })
  }

  async function setOwnPassword(holder: Holder): Promise<void> {
    for (const password of passwords.filter((each) => each.holder === holder)) {
      const session = await logIn(usernameOf(holder), password)
      if (!session) continue
      const text = newPassword()
      await runOnce(session, administrator.setOwnPassword(text))
      // PostgreSQL hides the change from the operator, so the new password lasts as long as the one that it replaces.
      return remember(holder, text, 'their own', kit.isPostgresql ? password.verifier : undefined)
    }
  }

  async function changeLogin(to: OperatorLogin): Promise<void> {
    if (to === 'least' && hasTable) await administrator.handOver()
    cluster.setLogin(to === 'least' ? least : superuser)
  }

  /** The first time, the operator creates the database, and an owner its table. */
  async function settle(): Promise<void> {
    cluster.revokeOverdue()
    await cluster.settle()
    if (!hasTable) await administrator.createTable(superuser)
    hasTable = true
  }

  async function take(step: Step): Promise<unknown> {
    switch (step.do) {
      case 'mint':
        return mint(step.holder)
      case 'revoke':
        return cluster.revoke(step.holder)
      case 'let all passwords expire':
        return cluster.passDeadlines()
      case 'list':
        return cluster.setEntry(step.entry, step.level)
      case 'remove':
        return cluster.setEntry(step.entry, undefined)
      case 'dump the server':
        dump = await server.dump()
        return
      case 'restore the dump':
        if (step.into === 'an empty server') await administrator.empty()
        return server.restore(dump)
      case 'back up the cluster':
        return cluster.backUp()
      case 'restore the cluster':
        if (step.what !== 'Secrets') cluster.restoreSpec()
        if (step.what === 'everything') await cluster.restoreStatus()
        return cluster.restoreSecrets()
      case 'unlock with a new password':
        return unlock(step.holder)
      case 'rename':
        return rename(step.holder)
      case 'set their own password':
        return setOwnPassword(step.holder)
      case 'grant write':
        if (!(await hasUser(step.holder))) return
        return administrator.grantWrite(usernameOf(step.holder), step.by === 'another grantor')
      case 'change the login':
        return changeLogin(step.to)
      case 'restart the operator':
        return cluster.restart()
      case 'settle':
        return settle()
    }
  }

  return {
    ...{ cluster, passwords, take, logIn },
    needs: administrator.needs,
    /** Every name that the holder's user has had. */
    usernamesOf: (holder: Holder): readonly string[] => [
      ...new Set([
        usernameOf(holder),
        ...otherNames.filter((each) => each.holder === holder).map(({ name }) => name),
      ]),
    ],
    async close(): Promise<void> {
      await cluster.stop()
      await administrator.empty()
    },
  }
}
