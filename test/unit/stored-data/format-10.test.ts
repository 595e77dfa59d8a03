/** test/released-builds/stored-data/format-10.ts runs the controllers on the same samples, with real servers. */
import { describe, expect, test } from 'vitest'
import { isReportedByAccountSet } from '../../../cli/doctor/shared-reports.ts'
import { findRejections } from '../../../cli/shared/manifests/crd/validate.ts'
import { readMarker, writeMarker } from '../../../controllers/databases/ownership-marker.ts'
import { toAccount } from '../../../controllers/logins/accounts.ts'
import { plan } from '../../../controllers/logins/plan/plan.ts'
import {
  readClaim,
  readDelivery,
  readUserCredentials,
  render,
  withClaim,
} from '../../../controllers/logins/secret/secret.ts'
import { summarizeSecret } from '../../../controllers/operator/kubernetes/account-secret.ts'
import { fullName, listDownWorkloads } from '../../../src/k8s/crds/login.ts'
import { callOver } from '../../support/in-memory/app-over.ts'
import { syncPlace } from '../../support/in-memory/sync-place.ts'
import type { Anything } from '../../support/kube.ts'
import {
  findAccount,
  loadSets,
  markerOf,
  withoutMessages,
} from '../../support/samples/stored-account-sets.ts'
import { type LoginName, logins, madeAt, storedLeaks } from '../../support/samples/stored-leaks.ts'

const CLAIM = 'delivery.credentials.cozystack.io/claim'
const HOUR_MS = 3_600_000

const sets = storedLeaks.flatMap((stored) => stored.sets)
const accounts = storedLeaks.flatMap((stored) => stored.accounts)

async function openPlace() {
  const place = await syncPlace()
  place.pass(Date.parse(madeAt) - place.services.deps.now())
  for (const stored of storedLeaks) await loadSets(place.admin, stored)
  return place
}

async function listCredentials(): Promise<readonly Anything[]> {
  return (await callOver(await openPlace(), 'GET', 'credentials', 'db')).body.items
}

describe('the accounts', () => {
  test('are listed unchanged, with isRetirement and blockingCode', async () => {
    const items = await listCredentials()
    expect(items).toHaveLength(accounts.length)
    for (const { credential, shown } of accounts) {
      const listed = items.find(({ metadata }) => metadata.name === credential)
      expect(listed, credential).toMatchObject(
        withoutMessages({
          metadata: { labels: shown.metadata.labels },
          spec: shown.spec,
          status: shown.status,
        }),
      )
    }
  })

  test('keep isRetirement: false in their history after another mint', async () => {
    const place = await openPlace()
    const path = 'credentials/ferry.locked-a'
    await callOver(place, 'POST', `${path}/mint`, 'db', { deliverTo: 'shop/locked' })
    expect((await callOver(place, 'GET', path, 'db')).body.status.history).toMatchObject([
      { operation: 'Mint' },
      { operation: 'Revoke', isRetirement: false },
      { operation: 'Mint' },
    ])
  })

  test('yield the recorded revocation for a lockout, and none for a retirement', () => {
    const lockedOut = findAccount(accounts, 'ferry.locked-a')
    expect(summarizeSecret(lockedOut.object).password).toMatchObject({
      revocation: markerOf(lockedOut).revocations[0],
    })
    expect(summarizeSecret(findAccount(accounts, 'ferry.down-a').object).password).not.toHaveProperty(
      'revocation.id',
    )
  })

  test('have markers that keep their fields when they are written again', () => {
    for (const { note } of accounts) {
      const marker = readMarker(note) ?? expect.unreachable(`not a marker: ${note}`)
      expect(JSON.parse(writeMarker(marker))).toEqual(JSON.parse(note))
    }
  })
})

test('every AccountSet and Login is valid', () => {
  for (const object of [...sets, ...Object.values(logins).map(({ login }) => login)])
    expect(findRejections(object.kind, object), object.metadata.name).toEqual([])
})

test('every Login renders its Secret to the same bytes', () => {
  for (const { login, loginSecret } of Object.values(logins)) {
    const [delivery, pair] = [readDelivery(loginSecret), readUserCredentials(loginSecret)]
    expect(delivery && pair && render(login, loginSecret, pair, delivery)).toEqual(loginSecret)
  }
})

test('a claim keeps its answers when it is written again', () => {
  const { loginSecret } = logins.reverted
  const claimIn = ({ metadata }: Anything) => JSON.parse(metadata.annotations[CLAIM])
  expect(claimIn(loginSecret).answers).toMatchObject({ previousRequest: 'from-git' })
  expect(claimIn(withClaim(loginSecret, readClaim(loginSecret)))).toEqual(claimIn(loginSecret))
})

describe('a new Login controller', () => {
  /** Its first step, long after the claim of the previous controller was written. */
  async function planFor(name: LoginName, secret = logins[name].loginSecret) {
    const { login } = logins[name]
    const listed = (await listCredentials())
      .filter(({ metadata }) => login.spec.credentials.names.includes(metadata.name))
      .map((credential) => toAccount(credential, login, 'annotation'))
    return plan({
      login,
      secret,
      accounts: new Map(listed.map((account) => [fullName(account), account])),
      consumers: [],
      held: undefined,
      controllerId: 'new',
      now: Date.parse(madeAt) + HOUR_MS,
      quietMs: HOUR_MS,
      mayMintAt: 0,
    })
  }

  test('leaves locked and overruled revoked', async () => {
    for (const name of ['locked', 'overruled'] as const)
      expect(await planFor(name), name).toMatchObject({ do: 'stop', state: { reason: 'Revoked' } })
  })

  test('continues the deliveries of leaked and reverted', async () => {
    for (const name of ['leaked', 'reverted'] as const)
      expect(await planFor(name), name).toMatchObject({ do: 'stop', state: { reason: 'WaitingForEngine' } })
  })

  test('continues reverted only because of the answers in its claim', async () => {
    const { loginSecret } = logins.reverted
    const claim = readClaim(loginSecret) ?? expect.unreachable('the Secret has no claim')
    const step = await planFor('reverted', withClaim(loginSecret, { ...claim, answers: undefined }))
    expect(step).toMatchObject({ do: 'stop', state: { reason: 'Revoked' } })
  })
})

test('a workload that was already down before the rotation counts as down', () => {
  expect(listDownWorkloads(logins.down.login.status.restarts)).toEqual(['deployment/down'])
})

test('doctor recognizes the blocking code of a Login in the status of the AccountSet', () => {
  expect(isReportedByAccountSet(logins.nightly.login, sets, 'BlockingCode')).toBe(true)
  expect(isReportedByAccountSet(logins.locked.login, sets, 'BlockingCode')).toBe(false)
})
