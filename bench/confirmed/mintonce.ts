/** mintonce's side of the work: an AccountSet, whose accounts are used in turn. */

import { accountSetsPath } from '../../controllers/k8s/paths.ts'
import { findApplied } from '../../src/client/applied.ts'
import { forEachLimited } from '../../src/core/concurrency.ts'
import { ACCOUNT_SET_API_VERSION } from '../../src/k8s/crds/account-set.ts'
import { GROUP } from '../../test/support/control-plane/aggregated.ts'
import type { Login } from '../../test/support/databases/server.ts'
import { createBareClient } from '../bare-client.ts'
import { type Bench, numbered, until } from '../measure.ts'
import { NAMESPACE, type Site } from './site.ts'
import { CALLERS, query, type System } from './work.ts'

const CREDENTIALS = `/apis/${GROUP}/v1alpha1/namespaces/${NAMESPACE}/credentials`

async function createSet({ cluster: { admin, plane } }: Site, set: string, names: readonly string[]) {
  await admin.create(accountSetsPath(NAMESPACE), {
    apiVersion: ACCOUNT_SET_API_VERSION,
    kind: 'AccountSet',
    metadata: { name: set },
    spec: {
      server: { engine: 'postgresql', adminSecret: 'admin', tls: { caSecret: 'ca' } },
      accounts: names.map((name) => ({ name, role: 'app' })),
    },
  })
  const wait = ['wait', '--for=condition=Ready', '--timeout=2m', '-n', NAMESPACE, `accountset/${set}`]
  const { code, stderr } = await plane.kubectl(wait)
  if (code !== 0) throw new Error(stderr)
}

/** Creates an AccountSet in which every account has a password. */
export async function prepareMintonce(bench: Bench, site: Site, size: number) {
  bench.doing(`creating ${size} accounts`)
  const { cluster, server, token, runPlugin } = site
  const set = `of${size}`
  // Each name is also a username, on a server that the AccountSets share.
  const accounts = numbered(`${set}-user`, size)
  await createSet(site, set, accounts)
  const send = createBareClient({ url: cluster.plane.url, ca: cluster.plane.ca, token })
  let turn = 0
  const nextAccount = () => accounts[turn++ % size] as string

  async function confirm(verb: 'mint' | 'revoke', account: string): Promise<Login> {
    const spec = { waitSeconds: 30 }
    const { status } = await send('POST', `${CREDENTIALS}/${set}.${account}/${verb}`, { spec })
    if (!status.applied) throw new Error(`${verb} ${account}: the operator has not applied it in time`)
    return status
  }

  async function confirmAll(verb: 'mint' | 'revoke', chosen: readonly string[]) {
    const logins: Login[] = []
    await forEachLimited(chosen, CALLERS, async (account) => void logins.push(await confirm(verb, account)))
    return logins
  }

  const system: System = {
    server,
    async mint() {
      const account = nextAccount()
      return { ...(await confirm('mint', account)), revoke: () => confirm('revoke', account) }
    },
    async mintWithCommand() {
      const account = nextAccount()
      const { code, stdout, stderr } = await runPlugin('mint', `${set}.${account}`, '-o', 'password')
      if (code !== 0) throw new Error(`kubectl mint ended with ${code}: ${stderr}`)
      return { username: account, password: stdout.trim() }
    },
    async mintMany(count) {
      const chosen = accounts.slice(0, count)
      return { logins: await confirmAll('mint', chosen), revokeAll: () => confirmAll('revoke', chosen) }
    },
  }

  /** Times a mint request that does not wait. It then waits for the operator, whose work would delay the next sample. */
  async function timeStoredMint(): Promise<number> {
    const path = `${CREDENTIALS}/${set}.${nextAccount()}`
    const start = performance.now()
    const { status } = await send('POST', `${path}/mint`, {})
    const ms = performance.now() - start
    await until('a mint is applied', async () => findApplied(await send('GET', path))?.status === 'True')
    await query(server, status)
    return ms
  }

  await system.mintMany(size)
  return { ...system, size, timeStoredMint }
}
