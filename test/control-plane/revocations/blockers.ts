/** What can keep a revocation from taking effect. */
import { expect } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import type { Holder, Site, SiteOptions } from './site.ts'

/**
 * What mintonce knows when a revocation is stored. See "What a revocation reports" in docs/reference/revocation.md.
 */
export type Knowledge = 'applied' | 'missing' | 'delayed' | 'nothing' | 'keepsSessions' | 'unlisted'

export interface Blocker extends Pick<SiteOptions, 'replica' | 'server' | 'hasDisk'> {
  readonly name: string
  readonly knows: Knowledge
  /** The revocation is only slow. A way that waits long enough reports it as applied. */
  readonly isSlow?: boolean
  /** Clients connect for each request, with the revoked passwords and with one that must keep working. */
  readonly hasTraffic?: boolean
  /** What a report must name, if mintonce knows the cause. */
  readonly cause?: RegExp
  readonly survivors: { readonly password: boolean; readonly session: boolean }
  /** Resolves when the blocker is in place, and the operator has reported it if it can. Returns what removes it. */
  readonly arrange: (site: Site, holders: readonly Holder[]) => Promise<() => unknown>
  /** Whether it belongs to the usual run. */
  readonly isSample?: boolean
}

const BOTH = { password: true, session: true }
const ONLY_SESSION = { password: false, session: true }
export const NEITHER = { password: false, session: false }

export const statusShows = ({ readStatus }: Site, text: string) =>
  eventually(`the status shows ${text}`, async () => JSON.stringify(await readStatus()).includes(text))

const END_ADMIN_SESSIONS = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'mintonce'"

const UNFINISHED = `SELECT FROM pg_roles
  WHERE NOT rolcanlogin AND shobj_description(oid, 'pg_authid') LIKE '%"unfinishedRevokeId"%'`

export const BLOCKERS: readonly Blocker[] = [
  { name: 'no blocker', knows: 'applied', survivors: NEITHER, arrange: async () => () => undefined },
  {
    name: 'clients that connect for each request',
    knows: 'applied',
    survivors: NEITHER,
    hasTraffic: true,
    arrange: async () => () => undefined,
  },
  {
    name: 'slow commits',
    knows: 'nothing',
    isSlow: true,
    survivors: NEITHER,
    hasTraffic: true,
    hasDisk: true,
    async arrange({ disk, operator }) {
      await disk?.setDelay(2000)
      return async () => {
        await disk?.setDelay(0)
        expect(operator.output()).not.toContain('did not answer')
      }
    },
  },
  {
    name: 'an operator that restarts gracefully',
    knows: 'applied',
    survivors: NEITHER,
    hasTraffic: true,
    hasDisk: true,
    async arrange({ disk, primary, operator, startOperator }) {
      // The delay lets the signal arrive in the middle of a sweep.
      await disk?.setDelay(100)
      async function restart(): Promise<number | null> {
        await eventually(
          'revocations are under way',
          async () => (await primary.asAdmin(UNFINISHED)).length > 1,
        )
        return operator.stop('SIGTERM').finally(startOperator)
      }
      const exitCode = restart().catch((error: unknown) => error)
      return async () => expect(await exitCode).toBe(0)
    },
  },
  {
    name: 'a deleted AccountSet',
    knows: 'missing',
    cause: /AccountSet \S+ does not exist\./,
    survivors: BOTH,
    isSample: true,
    async arrange({ cluster, operator, setPath, createSet, startOperator }) {
      // A running operator would lock the team members.
      await operator.stop()
      await cluster.admin.remove(setPath)
      return () => createSet().then(startOperator)
    },
  },
  {
    name: 'a stopped operator',
    knows: 'nothing',
    survivors: BOTH,
    async arrange({ operator, startOperator }) {
      await operator.stop()
      return startOperator
    },
  },
  {
    name: 'a rejected admin user',
    knows: 'delayed',
    cause: /password authentication failed|rejected/,
    survivors: BOTH,
    async arrange(site) {
      const { asAdmin, endpoint } = site.primary
      await asAdmin("ALTER ROLE mintonce PASSWORD 'changed'")
      await asAdmin(END_ADMIN_SESSIONS)
      await site.becomesReady('False')
      return () => asAdmin(`ALTER ROLE mintonce PASSWORD '${endpoint.password}'`)
    },
  },
  {
    name: 'an unreachable server',
    knows: 'delayed',
    cause: /127\.0\.0\.1:\d+/,
    survivors: BOTH,
    async arrange(site) {
      site.toPrimary.set('resets')
      await site.becomesReady('False')
      return () => site.toPrimary.set('forwards')
    },
  },
  {
    name: 'a read-only server',
    knows: 'delayed',
    cause: /read.only/,
    survivors: BOTH,
    async arrange(site) {
      async function setReadOnly(value: string): Promise<void> {
        await site.primary.asAdmin(`ALTER SYSTEM SET default_transaction_read_only = ${value}`)
        await site.primary.asAdmin('SELECT pg_reload_conf()')
      }
      await setReadOnly('on')
      await site.becomesReady('False')
      return () => setReadOnly('off')
    },
  },
  {
    name: 'a session that does not end',
    knows: 'nothing',
    survivors: ONLY_SESSION,
    // A stopped process handles no signal, like one that is stuck in a write to its disk.
    async arrange(_site, holders) {
      for (const { pid } of holders) process.kill(pid, 'SIGSTOP')
      return () => holders.map(({ pid }) => process.kill(pid, 'SIGCONT'))
    },
  },
  {
    name: 'an unreachable replica',
    knows: 'delayed',
    cause: /replica/,
    replica: 'listed',
    survivors: BOTH,
    async arrange(site) {
      await site.replica?.pause()
      site.toReplica?.set('resets')
      await statusShows(site, '"unreachable"')
      return async () => {
        await site.replica?.resume()
        site.toReplica?.set('forwards')
      }
    },
  },
  {
    name: 'an unlisted standby',
    knows: 'unlisted',
    replica: 'unlisted',
    survivors: ONLY_SESSION,
    async arrange(site) {
      await statusShows(site, '"unlisted"')
      return () => site.setReplicas([`${site.toReplica?.host}:${site.toReplica?.port}`])
    },
  },
  {
    name: 'an admin user that may not terminate sessions',
    knows: 'keepsSessions',
    server: { allowOpenSessions: true },
    survivors: ONLY_SESSION,
    async arrange(site) {
      const { asAdmin } = site.primary
      await asAdmin('REVOKE pg_signal_backend FROM mintonce')
      await asAdmin(END_ADMIN_SESSIONS)
      await statusShows(site, 'keepsSessions')
      return async () => {
        await asAdmin('GRANT pg_signal_backend TO mintonce')
        await asAdmin(END_ADMIN_SESSIONS)
      }
    },
  },
]
