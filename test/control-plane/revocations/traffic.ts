/** Clients that connect for each request, as PHP does. One of them may be logging in at any step of a revocation. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Login } from '../../support/databases/server.ts'
import { eventually } from '../../support/eventually.ts'
import type { AtEnd } from './cluster.ts'
import type { Holder, Site } from './site.ts'
import { BYSTANDER, mint } from './ways.ts'

/** The time between a request's login and its query. The bystander is busier, because it must meet the operator's checks. */
const REQUEST_MS = { ofHolder: 2000, ofBystander: 100 }

/** Starts a client for each holder, and one for the bystander. */
export async function startTraffic(site: Site, holders: readonly Holder[], atEnd: AtEnd) {
  const { login: bystander } = await mint(site, BYSTANDER)
  await eventually("the bystander's password works", () => site.logsIn(bystander))
  const confirmed = new Set<Login>()
  const faults: string[] = []
  let isStopped = false

  async function request(login: Login, milliseconds: number): Promise<void> {
    const client = await site.connect(login).finally(() => sleep(milliseconds))
    const isTooLate = confirmed.has(login)
    await client.query('SELECT 1').finally(client.close)
    if (isTooLate) faults.push(`${login.username} was served after its revocation was confirmed`)
  }
  async function keepRequesting(login: Login, milliseconds: number, onError: (error: unknown) => void) {
    while (!isStopped) await request(login, milliseconds).catch(onError)
  }
  const clients = [
    keepRequesting(bystander, REQUEST_MS.ofBystander, (error) =>
      faults.push(`the bystander failed: ${error}`),
    ),
    ...holders.map(({ login }) => keepRequesting(login, REQUEST_MS.ofHolder, () => undefined)),
  ]

  /** Returns what has gone wrong. */
  async function stop(): Promise<readonly string[]> {
    isStopped = true
    await Promise.all(clients)
    return faults
  }
  atEnd(stop)
  return { stop, expectNoMore: ({ login }: Holder): void => void confirmed.add(login) }
}
