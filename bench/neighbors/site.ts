/** Where one scenario runs: a namespace with its own operator, which reaches the server through a proxy. */
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { AccountSetPlace } from '../../test/support/control-plane/account-set-place.ts'
import { type Login, newPassword } from '../../test/support/databases/server.ts'
import { type Running, startProgram } from '../../test/support/processes/program.ts'
import { forEach, numbered, timed, until } from '../measure.ts'
import { startProxy } from './proxy.ts'
import type { Server } from './servers.ts'

const POLL_MS = 10

export interface SiteOptions {
  readonly place: AccountSetPlace
  readonly server: Server
  /** Has the build in `dist`. */
  readonly folder: string
  /** The operator's `--resync`. */
  readonly resync: string
  /** How long a sample waits for the lock. */
  readonly limitMs: number
}

/** Its password has been applied. */
export interface Account extends Login {
  readonly revoke: () => Promise<void>
  readonly mintAgain: () => Promise<Account>
  /** Like `mintAgain`, but does not fail if the wait for the operator times out. */
  readonly requestMint: () => Promise<unknown>
}

export type Site = Awaited<ReturnType<typeof openSite>>

let opened = 0

export async function openSite({ place, server, folder, resync, limitMs }: SiteOptions) {
  const namespace = `site${++opened}`
  const proxy = await startProxy(server.endpoint.port, server.delayOf)
  await place.createNamespace(namespace, { ...server.endpoint, port: proxy.port })
  let operator: Running | undefined

  async function startOperator(): Promise<void> {
    const flags = [`--kubeconfig=${place.kubeconfig}`, `--namespace=${namespace}`, `--resync=${resync}`]
    operator = await startProgram([process.execPath, join(folder, 'dist/cli.js'), 'operator', ...flags], {
      ready: /"started"/,
    })
  }
  const stopOperator = async () => void (await operator?.stop())

  /** Creates another admin user, and an admin Secret with the given name. */
  async function createAdmin(name: string): Promise<Login> {
    const login = { username: `${namespace}_${name}`, password: newPassword() }
    await server.createAdmin(login)
    const { engine, host, database } = server.endpoint
    const uri = `${engine}://${login.username}:${login.password}@${host}:${proxy.port}/${database}`
    await place.admin.create(`/api/v1/namespaces/${namespace}/secrets`, {
      metadata: { name },
      stringData: { uri },
    })
    return login
  }

  async function mint(name: string): Promise<Account> {
    const address = { namespace, name }
    await until(`the Credential ${name} exists`, async () => (await place.mintonce.get(address)).ok)
    async function requestMint() {
      // A dual password is meant for a Login, so minting it takes `force`.
      const minted = await place.mintonce.mint(address, { waitSeconds: 30, force: true })
      if (!minted.ok) throw new Error(minted.failure.message)
      return minted.value.status
    }
    const { username, password, applied } = await requestMint()
    if (!applied) throw new Error(`the operator has not applied the password of ${namespace}/${name}`)
    async function revoke(): Promise<void> {
      const revoked = await place.mintonce.revoke(address, { force: true })
      if (!revoked.ok) throw new Error(revoked.failure.message)
    }
    return { username, password, revoke, requestMint, mintAgain: () => mint(name) }
  }

  /** Creates an AccountSet, and mints a password for each of its accounts. */
  async function createSet(set: string, size: number, adminSecret = 'admin'): Promise<readonly Account[]> {
    const names = numbered('u', size)
    const entries = names.map((name) => ({ name, username: `${namespace}_${set}_${name}` }))
    await place.createSet(namespace, set, entries, { ...server.spec, adminSecret })
    const accounts: Account[] = []
    await forEach(names, async (name) => accounts.push(await mint(`${set}.${name}`)))
    return accounts
  }

  /** Creates an AccountSet whose two accounts share a user, and mints both passwords. */
  async function createDualSet(set: string): Promise<readonly [Account, Account]> {
    const entry = { name: 'web', username: `${namespace}_${set}`, deliverTo: 'shop/web', dualPassword: true }
    await place.createSet(namespace, set, [entry], server.spec)
    return [await mint(`${set}.web-a`), await mint(`${set}.web-b`)]
  }

  /** The milliseconds from the start of `trigger` until the user is locked. Infinite if that exceeds the limit. */
  async function timeLock({ username }: Account, trigger?: () => Promise<void>): Promise<number> {
    const start = performance.now()
    await trigger?.()
    while (!(await server.isLocked(username))) {
      if (performance.now() - start > limitMs) return Number.POSITIVE_INFINITY
      await sleep(POLL_MS)
    }
    return performance.now() - start
  }

  await startOperator()
  return {
    server,
    proxy,
    createAdmin,
    createSet,
    createDualSet,

    /** From the request. */
    timeRevocation: (account: Account) => timeLock(account, account.revoke),

    /** Revokes one of two passwords, and returns for how many milliseconds the user was locked. */
    async timeLockout({ username, revoke }: Account): Promise<number> {
      await revoke()
      await until(`${username} is locked`, () => server.isLocked(username))
      return timed(() => until(`${username} is unlocked`, async () => !(await server.isLocked(username))))
    },

    /** Revokes while the operator is down. The time begins when the new process logs that it has started. */
    async timeRevocationAcrossRestart(account: Account): Promise<number> {
      await stopOperator()
      await account.revoke()
      await startOperator()
      return timeLock(account)
    },

    async [Symbol.asyncDispose]() {
      await stopOperator()
      proxy.stop()
    },
  }
}
