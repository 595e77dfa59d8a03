/** Which slot a parallel mint takes, also in a race, with an outdated cache and with an operator in trouble. */
import { describe, expect, test, vi } from 'vitest'
import { parseStoredPerson } from '../../../../../src/core/person-names.ts'
import { callOver } from '../../../../support/in-memory/app-over.ts'
import { statusBody } from '../../../../support/in-memory/faults.ts'
import { startMintService } from '../../../../support/in-memory/running-mint-service.ts'
import { syncCluster, TENANT } from '../../../../support/in-memory/sync-cluster.ts'
import { declareTeam } from '../../../../support/in-memory/team-secret.ts'
import type { Anything } from '../../../../support/kube.ts'

const KEY = 'credentials.cozystack.io/'
const TEAM = 'credentials/orders.analysts'
const SECRETS = `/api/v1/namespaces/${TENANT}/secrets`
const DELIVERY = 'delivery.credentials.cozystack.io/v1alpha1'
const SETS = `/apis/${DELIVERY}/namespaces/${TENANT}/accountsets`

type Fetch = (request: Request) => Promise<Response>

const writesSecret = ({ method, url }: Request) => method !== 'GET' && url.includes(SECRETS)
const listsCachedSlots = ({ url }: Request) =>
  url.includes('slot-holder') && url.includes('resourceVersion=0')
const codeOf = ({ status, body }: Anything) => [status, body.details?.causes[0].reason]

async function withTeam() {
  const cluster = await syncCluster()
  await declareTeam(cluster)
  await cluster.admin.create(SETS, { apiVersion: DELIVERY, kind: 'AccountSet', metadata: { name: 'orders' } })
  const direct = cluster.way.fetch
  const post = (verb: string, spec: object, fetch: Fetch) =>
    callOver({ ...cluster, way: { fetch } }, 'POST', `${TEAM}/${verb}`, TENANT, spec)
  const tryMint = (fetch: Fetch = direct) => post('mint', { parallel: true }, fetch)
  const stored = async (): Promise<Anything[]> =>
    (await cluster.admin.get(`${SECRETS}?labelSelector=${KEY}slot-holder`)).items
  const secretOf = async ({ username }: Anything) =>
    (await stored()).find(({ data }) => data.username === btoa(username))

  async function mint(fetch: Fetch = direct): Promise<Anything> {
    const { status, body } = await tryMint(fetch)
    expect(status, body.message).toBe(201)
    return body.status
  }

  return {
    cluster,
    direct,
    stored,
    secretOf,
    tryMint,
    mint,
    async mintMany(count: number): Promise<Anything[]> {
      const minted = []
      while (minted.length < count) minted.push(await mint())
      return minted
    },
    revoke: ({ id }: Anything, fetch: Fetch = direct) => post('revoke', { preconditions: { id } }, fetch),
    /** Changes the newest history entry of a slot. */
    async rewrite(minted: Anything, fields: object): Promise<void> {
      await cluster.admin.change(`${SECRETS}/${(await secretOf(minted)).metadata.name}`, ({ metadata }) => {
        const [newest, ...older] = JSON.parse(metadata.annotations[`${KEY}history`])
        metadata.annotations[`${KEY}history`] = JSON.stringify([{ ...newest, ...fields }, ...older])
      })
    },
    /** Writes the operator's report on the current version of a slot. */
    async report(minted: Anything, state: 'Applied' | 'Failed' | 'Unchecked'): Promise<void> {
      const { name, resourceVersion: secretVersion } = (await secretOf(minted)).metadata
      const row = {
        Applied: { appliedVersions: secretVersion },
        Failed: {
          unapplied: [{ credential: name.replace(/\.account$/, ''), secretVersion, state, message: 'no' }],
        },
        Unchecked: { uncheckedVersions: secretVersion, uncheckedReplicas: ['standby:5432'] },
      }[state]
      await cluster.admin.change(`${SETS}/orders/status`, (set: Anything) => {
        set.status = { teams: [{ credential: 'orders.analysts', state: 'Applied', ...row }] }
      })
    },
    /** Writes a report that lists the first 20 of these slots, as the operator does. `applied` is done. */
    async reportMany(rows: readonly (readonly [minted: Anything, state: string])[], applied?: Anything) {
      const unapplied = await Promise.all(
        rows.slice(0, 20).map(async ([minted, state]) => {
          const { name, resourceVersion: secretVersion } = (await secretOf(minted)).metadata
          return { credential: name.replace(/\.account$/, ''), secretVersion, state, message: 'no' }
        }),
      )
      const appliedVersions = applied && (await secretOf(applied)).metadata.resourceVersion
      await cluster.admin.change(`${SETS}/orders/status`, (set: Anything) => {
        set.status = {
          teams: [{ credential: 'orders.analysts', state: 'Applied', unapplied, appliedVersions }],
        }
      })
    },
    /** Returns a connection on which the cache of the API server stays as it is now. */
    async freezeCache(): Promise<Fetch> {
      const list = { kind: 'SecretList', metadata: { resourceVersion: '1' }, items: await stored() }
      return async (request) => (listsCachedSlots(request) ? Response.json(list) : direct(request))
    },
  }
}

const LONG_AGO = '2020-01-01T00:00:00Z'

test('jobs that run one at a time share one user, and late cleanups never affect the current job', async () => {
  const team = await withTeam()
  const earlier = []
  // The first ids leave the history.
  for (let job = 0; job < 7; job += 1) {
    earlier.push(await team.mint())
    await team.revoke(earlier.at(-1))
  }
  await team.mint()
  const stored = await team.stored()
  expect(stored).toHaveLength(1)
  for (const minted of earlier) expect(codeOf(await team.revoke(minted))).toEqual([409, 'PasswordReplaced'])
  expect(await team.stored()).toEqual(stored)
})

describe('an id that is not in the history of a slot', () => {
  const HISTORY = `${KEY}history`
  const UNKNOWN = [409, 'FieldValueInvalid']
  const REPLACED = [409, 'PasswordReplaced']

  /** One slot that has served six jobs. The first has just left its history. */
  async function withFullHistory() {
    const team = await withTeam()
    const runJob = async () => {
      const minted = await team.mint()
      await team.revoke(minted)
      return minted
    }
    const first = await runJob()
    for (let job = 0; job < 5; job += 1) await runJob()
    const { name } = (await team.secretOf(first)).metadata
    return {
      ...team,
      first,
      runJob,
      credential: name.replace(/\.account$/, ''),
      get: ({ id }: Anything) => callOver(team.cluster, 'GET', `${TEAM}?id=${id}`),
      annotations: async () => (await team.secretOf(first)).metadata.annotations,
      annotate: (more: object) =>
        team.cluster.admin.change(`${SECRETS}/${name}`, ({ metadata }) =>
          Object.assign(metadata.annotations, more),
        ),
    }
  }

  test('still finds the slot that it was minted for', async () => {
    const team = await withFullHistory()
    expect(codeOf(await team.revoke(team.first))).toEqual(REPLACED)
    const { body } = await team.get(team.first)
    expect(body.spec.user).toBe(team.first.username)
    expect(JSON.stringify(body)).not.toContain(team.first.id)
  })

  test('is unknown if it belongs to another identity or team', async () => {
    const team = await withFullHistory()
    const foreign = await (await withTeam()).mint()
    expect(codeOf(await team.revoke(foreign))).toEqual(UNKNOWN)
    expect((await team.get(foreign)).status).toBe(404)
  })

  test('is remembered if a revocation by the name of the slot displaces it', async () => {
    const team = await withFullHistory()
    const last = await team.mint()
    for (let count = 0; count < 10; count += 1)
      await callOver(team.cluster, 'POST', `credentials/${team.credential}/revoke`, TENANT, {})
    expect(codeOf(await team.revoke(last))).toEqual(REPLACED)
  })

  test('is unknown after 40 more have left the history', async () => {
    const team = await withFullHistory()
    for (let job = 0; job < 39; job += 1) await team.runJob()
    expect(codeOf(await team.revoke(team.first))).toEqual(REPLACED)
    await team.runJob()
    expect(codeOf(await team.revoke(team.first))).toEqual(UNKNOWN)
  })

  test('survives a write by version 0.10.0, which only adds an entry', async () => {
    const team = await withFullHistory()
    const history = JSON.parse((await team.annotations())[HISTORY])
    const { replaced, ...wrote } = history[0].wrote
    expect(replaced).toBe(team.first.id)
    await team.annotate({ [HISTORY]: JSON.stringify([{ ...history[0], wrote }, ...history.slice(0, -1)]) })
    expect(codeOf(await team.revoke(team.first))).toEqual(REPLACED)
    await team.runJob()
    expect(codeOf(await team.revoke(team.first))).toEqual(REPLACED)
  })

  test('is dropped if the annotations are full, and never blocks a revocation', async () => {
    const team = await withFullHistory()
    const minted = await team.mint()
    const used = Object.entries(await team.annotations())
      .flat()
      .join('').length
    await team.annotate({ filler: 'x'.repeat(256 * 1024 - used - 'filler'.length) })
    const reason = 'x'.repeat(50)
    const spec = { preconditions: { id: minted.id }, reason }
    expect((await callOver(team.cluster, 'POST', `${TEAM}/revoke`, TENANT, spec)).status).toBe(201)
    expect(codeOf(await team.revoke(team.first))).toEqual(UNKNOWN)
  })
})

test('with 32 slots in use, a mint gets 429 and stores nothing, until one is revoked', async () => {
  const team = await withTeam()
  const all = await team.mintMany(32)
  const stored = await team.stored()
  const full = await team.tryMint()
  expect([...codeOf(full), full.body.message]).toEqual([
    429,
    'NoFreeSlot',
    expect.stringContaining('nothing was stored'),
  ])
  expect(await team.stored()).toEqual(stored)

  const outdated = await team.freezeCache()
  await team.revoke(all[5])
  expect((await team.mint(outdated)).username).toBe(all[5].username)
})

test('a slot whose password has only passed its expiry time is not free', async () => {
  const team = await withTeam()
  const killed = await team.mint()
  await team.rewrite(killed, { expiresAt: LONG_AGO })
  expect((await team.mint()).username).not.toBe(killed.username)
})

test('a mint selects the slots by their label, from the cache, and writes once', async () => {
  const { cluster, mint } = await withTeam()
  await mint()
  const calls = cluster.way.calls().filter(({ path }) => path.startsWith(SECRETS))
  expect(calls.filter(({ method }) => method !== 'GET')).toHaveLength(1)
  const lists = calls.filter(({ method, path }) => method === 'GET' && path.startsWith(`${SECRETS}?`))
  expect(lists).toMatchObject([{ path: expect.stringMatching(/^(?=.*slot-holder)(?=.*resourceVersion=0)/) }])
})

describe('a slot that was revoked long ago', () => {
  test.each([
    ['Applied', true],
    ['Unchecked', true],
    ['Failed', false],
    [undefined, false],
  ] as const)('with the report %s is preferred: %s', async (state, isReused) => {
    const team = await withTeam()
    const first = await team.mint()
    await team.revoke(first)
    await team.rewrite(first, { at: LONG_AGO })
    if (state) await team.report(first, state)
    expect((await team.mint()).username === first.username).toBe(isReused)
  })

  test('is the last resort without a report, but not after a failure', async () => {
    const team = await withTeam()
    const [failed, delayed] = await team.mintMany(32)
    for (const minted of [failed, delayed]) {
      await team.revoke(minted)
      await team.rewrite(minted, { at: LONG_AGO })
    }
    await team.report(failed, 'Failed')
    expect((await team.mint()).username).toBe(delayed.username)
    expect(codeOf(await team.tryMint())).toEqual([429, 'NoFreeSlot'])
  })
})

describe('a slot that was just revoked, and for which the status has no room', () => {
  /** Revokes 21 slots. The status lists 20 of them, and the first `failures` of those as failed. */
  async function withUnlistedSlot(failures: number, inUse = 0) {
    const team = await withTeam()
    await team.mintMany(inUse)
    const slots = await team.mintMany(21)
    for (const minted of slots) await team.revoke(minted)
    const rows = slots.map((minted, index) => [minted, index < failures ? 'Failed' : 'Pending'] as const)
    for (const minted of slots.slice(failures, 20)) await team.rewrite(minted, { at: LONG_AGO })
    await team.reportMany(rows)
    return { team, rows, unlisted: slots[20] }
  }

  test('gives way to an unused slot, because its revocation may have failed too', async () => {
    const { team } = await withUnlistedSlot(20)
    await team.mint()
    expect(await team.stored()).toHaveLength(22)
  })

  test('has an Applied condition that does not rule out a failure', async () => {
    const { team, unlisted } = await withUnlistedSlot(20)
    const { body } = await callOver(team.cluster, 'GET', `${TEAM}?id=${unlisted.id}`)
    expect(body.status.conditions).toContainEqual(
      expect.objectContaining({ reason: 'Pending', message: expect.stringContaining('may have failed') }),
    )
  })

  test('is the last resort', async () => {
    const { team, unlisted } = await withUnlistedSlot(20, 11)
    expect((await team.mint()).username).toBe(unlisted.username)
  })

  test('is reused once its revocation is applied', async () => {
    const { team, rows, unlisted } = await withUnlistedSlot(20)
    await team.reportMany(rows, unlisted)
    expect((await team.mint()).username).toBe(unlisted.username)
  })

  test('is reused if the status lists every failure', async () => {
    const { team, unlisted } = await withUnlistedSlot(19)
    expect((await team.mint()).username).toBe(unlisted.username)
  })
})

describe('an outdated cache', () => {
  test('never makes a mint replace a working password', async () => {
    const team = await withTeam()
    await team.revoke(await team.mint())
    const outdated = await team.freezeCache()
    const running = await team.mint()
    const before = await team.secretOf(running)
    const next = await team.mint(outdated)
    expect(await team.secretOf(running)).toEqual(before)
    expect(team.cluster.logged.at(-1)).toMatchObject({
      event: 'credential',
      fields: {
        username: next.username,
        account: (await team.secretOf(next)).metadata.name.replace(/\.account$/, ''),
      },
    })
  })

  test('does not hide a new password from its cleanup or from a read', async () => {
    const team = await withTeam()
    const fetch = await team.freezeCache()
    const minted = await team.mint()
    expect(
      (await callOver({ ...team.cluster, way: { fetch } }, 'GET', `${TEAM}?id=${minted.id}`)).status,
    ).toBe(200)
    expect((await team.revoke(minted, fetch)).status).toBe(201)
  })
})

describe('a request tries another slot only after a certain conflict', () => {
  const conflict = () => Response.json(statusBody(409, 'AlreadyExists', 'exists'), { status: 409 })

  test('and gives up within the 32 calls of a worker', async () => {
    const team = await withTeam()
    const calls: Request[] = []
    const answer = await team.tryMint(async (request) => {
      calls.push(request.clone())
      return writesSecret(request) ? conflict() : team.direct(request)
    })
    expect(codeOf(answer)).toEqual([429, 'NoFreeSlot'])
    const written: Anything[] = await Promise.all(calls.filter(writesSecret).map((request) => request.json()))
    expect(new Set(written.map(({ metadata }) => metadata.name)).size).toBe(4)
    expect(calls.length).toBeLessThanOrEqual(32)
  })

  test('not if the conflict cannot be confirmed', async () => {
    const team = await withTeam()
    const answer = await team.tryMint(async (request) => {
      if (!writesSecret(request)) return team.direct(request)
      await team.direct(request)
      team.cluster.way.add({ when: () => true, fault: { breaks: 'before' }, times: 1 })
      return conflict()
    })
    expect(codeOf(answer)).toEqual([500, 'OutcomeUnknown'])
    expect(await team.stored()).toHaveLength(1)
  })

  test('not if the team was removed after the write', async () => {
    const team = await withTeam()
    const answer = await team.tryMint(async (request) => {
      if (writesSecret(request)) await team.cluster.admin.remove(`${SECRETS}/orders.analysts.account`)
      return team.direct(request)
    })
    expect(codeOf(answer)).toEqual([409, 'CredentialChanged'])
    expect(await team.stored()).toHaveLength(1)
  })
})

test('the wait for a revocation succeeds although the next job has taken the slot', async () => {
  const team = await withTeam()
  const first = await team.mint()
  const { call } = await startMintService(team.cluster, { now: Date.now })
  const revoking = call(`namespaces/${TENANT}/${TEAM}/revoke`, {
    preconditions: { id: first.id },
    waitSeconds: 30,
  })
  const isRevoked = async () =>
    (await team.secretOf(first)).metadata.annotations[`${KEY}origin`] === 'Revoked'
  await vi.waitUntil(isRevoked, { timeout: 20_000 })
  expect((await team.mint()).username).toBe(first.username)
  await team.report(first, 'Applied')
  expect((await revoking).status.conditions).toMatchObject([{ reason: 'Applied' }])
})

test('a username is rejected if it leaves no room for the number of a slot', async () => {
  const { cluster } = await withTeam()
  const mintAs = (bytes: number) =>
    callOver({ ...cluster, caller: 'x'.repeat(bytes) }, 'POST', `${TEAM}/mint`, TENANT, { parallel: true })
  expect([(await mintAs(1021)).status, (await mintAs(1022)).status]).toEqual([201, 422])
})

test.each(['jane', 'jane\u001f', 'jane\u001f0', 'jane\u001f01', 'jane\u001f1\u001f2'])(
  '%j is not a slot',
  (person) => {
    expect(parseStoredPerson(person)).toEqual({ person })
  },
)
