/** The mint services of two versions write to the same Secrets, as they do during an upgrade and after a rollback. */
import { expect, test } from 'vitest'
import { backdate } from '../../contract/suite/expiry.ts'
import { fixture, loaderOf } from '../../support/fixtures.ts'
import { type Anything, decode } from '../../support/kube.ts'
import { logins } from '../../support/passwords/verify.ts'
import { LAST_RELEASE } from '../../support/tools/releases.ts'
import { startCluster } from '../installation.ts'

const namespace = 'tenant-stored'
const accounts: Anything[] = fixture('account-secrets', 2).items

/** Each version mints and revokes over the other's mint and over the other's revoke. */
const STEPS = ['Mint', 'Mint', 'Mint', 'Revoke', 'Revoke', 'Revoke', 'Mint', 'Mint', 'Revoke', 'Mint']

async function takeTurns(): Promise<void> {
  const { admin, serve } = await startCluster()
  const load = loaderOf(admin)
  await load({ kind: 'Namespace', metadata: { name: namespace } })
  for (const owner of fixture('owners', 2).items) await load(owner)
  const servers = [await serve('today'), await serve(LAST_RELEASE)]
  async function call(turn: number, method: string, path: string): Promise<Anything> {
    const api = `http://127.0.0.1:${servers[turn % 2]?.port}/apis/core.cozystack.io/v1alpha1`
    const answer = await fetch(`${api}/namespaces/${namespace}/credentials/${path}`, {
      method,
      headers: { Authorization: 'Bearer root' },
    })
    const body: Anything = await answer.json()
    expect(answer.ok, `${path} in turn ${turn}: ${body.message}`).toBe(true)
    return body.status
  }

  const known = /\.(minted|renamed)$/
  expect.hasAssertions()
  for (const { credential, key, object } of accounts.filter((each) => known.test(each.credential))) {
    await load(object)
    let previous = ''
    for (const [turn, operation] of STEPS.entries()) {
      const where = `${credential} in turn ${turn}`
      const { password = '', issuedAt } = await call(turn, 'POST', `${credential}/${operation.toLowerCase()}`)
      const { data } = await admin.get(`/api/v1/namespaces/${namespace}/secrets/${credential}.account`)
      if (previous) expect(logins(decode(data[key]), previous), where).toEqual([])
      if (operation === 'Mint') expect(logins(decode(data[key]), password), where).toHaveLength(1)
      previous = password

      const shown = await call(turn + 1, 'GET', credential)
      const origin = operation === 'Mint' ? 'Minted' : 'Revoked'
      expect(shown.password, where).toMatchObject({ origin, at: issuedAt, by: 'root' })
      const done = STEPS.slice(0, turn + 1).map((each) => ({ operation: each, by: 'root' }))
      expect(shown.history.slice(0, turn + 1), where).toMatchObject(done.reverse())
    }
  }
}

async function mintOverDeadline(): Promise<void> {
  const { admin, serve } = await startCluster()
  // Only today's server may end passwords here.
  const [today, released] = [await serve('today'), await serve(LAST_RELEASE, { MINTONCE_EXPIRY: 'tick' })]
  const secret = (name: string) => `/api/v1/namespaces/tenant-acme/secrets/${name}.account`
  async function mint({ port }: typeof today, name: string, spec = {}): Promise<string> {
    const api = `http://127.0.0.1:${port}/apis/core.cozystack.io/v1alpha1/namespaces/tenant-acme`
    const answer = await fetch(`${api}/credentials/${name}/mint`, {
      method: 'POST',
      headers: { Authorization: 'Bearer root', 'Content-Type': 'application/json' },
      body: JSON.stringify({ spec }),
    })
    return ((await answer.json()) as Anything).status.password
  }
  const [web, control] = ['postgres-orders.web', 'postgres-orders.report']
  await mint(today, web, { expirationSeconds: 3600 })
  const password = await mint(released, web)
  const { labels } = (await backdate(admin, secret(web))).metadata
  expect('credentials.cozystack.io/expires' in labels).toBe(false)

  // After a second expiry, a whole look has ended.
  for (const count of [1, 2]) {
    await mint(today, control, { expirationSeconds: 3600 })
    await backdate(admin, secret(control))
    await expect
      .poll(() => today.output().match(/"expired".*report/g), { timeout: 60_000 })
      .toHaveLength(count)
  }
  expect(logins(decode((await admin.get(secret(web))).data.password), password)).toHaveLength(1)
}

test("today's server and the released one take turns, and each reads what the other wrote", takeTurns)
test(
  'an old expiry time does not apply to a password that the released server minted later',
  mintOverDeadline,
)
