/** A team member who mints and revokes through the API, and knows what each of their passwords and sessions must do. */
import { expect } from 'vitest'
import { createClient } from '../../../src/client/client.ts'
import { KUBE_ORIGIN } from '../../../src/k8s/send.ts'
import type { AccountSetPlace } from '../../support/control-plane/account-set-place.ts'
import { GROUP } from '../../support/control-plane/aggregated.ts'
import { admits, isAlive, REJECTED } from '../../support/databases/logins.ts'
import type { Client, DatabaseServer } from '../../support/databases/server.ts'
import type { Anything } from '../../support/kube.ts'

export type Member = ReturnType<typeof createMember>

/** Passwords and sessions that must have ended. */
interface Ended {
  readonly passwords: string[]
  readonly sessions: Client[]
}

/** How many of a member's ended passwords are tried. The server stores one, so an older one is the least likely to return. */
const TRIED_PASSWORDS = 2

function clientOf({ plane }: AccountSetPlace, person: string) {
  function impersonate(request: Request): Promise<Response> {
    request.headers.set('impersonate-user', person)
    request.headers.set('impersonate-group', 'system:masters')
    return plane.adminFetch(request)
  }
  return createClient({ baseUrl: KUBE_ORIGIN, fetch: impersonate, group: GROUP })
}

export function createMember(
  place: AccountSetPlace,
  server: DatabaseServer,
  namespace: string,
  person: string,
) {
  const client = clientOf(place, person)
  const connect = (password: string) => server.connect(username, password, { database: 'my_app' })
  let username = ''
  let password: string | undefined
  /** The sessions that no revocation concerns. */
  let sessions: Client[] = []
  let isConfirmed = true
  const unconfirmed: Ended = { passwords: [], sessions: [] }
  const confirmed: Ended = { passwords: [], sessions: [] }
  /** The revoked password, until its revocation is confirmed. */
  let leaked: string | undefined

  async function call(verb: 'mint' | 'revoke' | 'get'): Promise<Anything> {
    const answer: Anything = await client[verb]({ namespace, name: 'orders.analysts' })
    expect(answer.failure, `${verb} as ${person}`).toBeUndefined()
    return answer.value.status
  }

  function replacePassword(next: string | undefined): void {
    if (password) unconfirmed.passwords.push(password)
    password = next
    isConfirmed = false
  }

  /** Checks everything that has been confirmed so far. */
  async function check(): Promise<void> {
    for (const ended of confirmed.passwords.slice(-TRIED_PASSWORDS))
      expect(await admits(server, username, ended), `an ended password of ${person}`).toBe(false)
    for (const session of confirmed.sessions.splice(0))
      expect(await isAlive(session), `a revoked session of ${person}`).toBe(false)
    for (const session of sessions) expect(await isAlive(session), `a live session of ${person}`).toBe(true)
    if (!isConfirmed || !password) return
    expect(await admits(server, username, password), `the live password of ${person}`).toBe(true)
  }

  return {
    check,
    isLive: () => password !== undefined,
    isConfirmed: () => isConfirmed,
    async mint(): Promise<void> {
      const status = await call('mint')
      username = status.username
      replacePassword(status.password)
    },
    async revoke(): Promise<void> {
      await call('revoke')
      leaked = password
      replacePassword(undefined)
      unconfirmed.sessions.push(...sessions.splice(0))
    },
    /** Asks whether the last change is applied, and checks it as soon as it is. */
    async askForConfirmation(): Promise<void> {
      if (isConfirmed || (await call('get')).conditions[0].status !== 'True') return
      isConfirmed = true
      leaked = undefined
      confirmed.passwords.push(...unconfirmed.passwords.splice(0))
      confirmed.sessions.push(...unconfirmed.sessions.splice(0))
      await check()
    },
    async openSession(): Promise<void> {
      if (password && sessions.length === 0) sessions.push(await connect(password))
    },
    /** Opens another session with a revoked password that still works. */
    async useRevokedPassword(): Promise<void> {
      try {
        if (leaked) unconfirmed.sessions.push(await connect(leaked))
      } catch (error) {
        if (!REJECTED.test(String(error))) throw error
      }
    },
    closeSessions(): void {
      for (const session of sessions) session.close()
      sessions = []
    },
  }
}
