/** test/released-builds/stored-data/format-9.ts runs the controllers and the commands on the same samples, with real servers. */
import { readFile } from 'node:fs/promises'
import { describe, expect, test, vi } from 'vitest'
import { parse } from 'yaml'
import { isReportedByAccountSet } from '../../../cli/doctor/shared-reports.ts'
import { readAppliedPatches, withAnnotation } from '../../../cli/import/helm/applied-patches.ts'
import { readRelease } from '../../../cli/import/helm/releases.ts'
import { readPlan } from '../../../cli/import/verify/folder.ts'
import { createClusterReader } from '../../../cli/shared/cluster/reader.ts'
import { findRejections } from '../../../cli/shared/manifests/crd/validate.ts'
import { writeMarker } from '../../../controllers/databases/ownership-marker.ts'
import { toConsumers } from '../../../controllers/logins/consumers/consumers.ts'
import { reviewHealth } from '../../../controllers/logins/health/health.ts'
import { addRestarts } from '../../../controllers/logins/health/restarts.ts'
import { readDelivery, readUserCredentials, render } from '../../../controllers/logins/secret/secret.ts'
import { readReplicaState } from '../../../controllers/operator/converge/checkpoint.ts'
import { findLaterRevocation } from '../../../controllers/operator/converge/revocations.ts'
import { summarizeSecret } from '../../../controllers/operator/kubernetes/account-secret.ts'
import { toRemovedPassword } from '../../../controllers/operator/reconcile/desired-state.ts'
import { listDownWorkloads } from '../../../src/k8s/crds/login.ts'
import { callOver } from '../../support/in-memory/app-over.ts'
import { syncPlace } from '../../support/in-memory/sync-place.ts'
import type { Anything } from '../../support/kube.ts'
import {
  findAccount,
  loadSets,
  markerOf,
  withoutMessages,
} from '../../support/samples/stored-account-sets.ts'
import {
  imported,
  madeAt,
  pathOf,
  rotation,
  storedRevocations,
} from '../../support/samples/stored-revocations.ts'
import { parseMarker } from './stored-user.ts'

/** The recorded revocation that makes the password in a Secret stale. */
function findRevocationOf({ object, note }: { readonly object: Anything; readonly note: string }) {
  const { password } = summarizeSecret(object)
  if (password.is !== 'live' || !password.minted) throw new Error(`${object.metadata.name} has no password`)
  return findLaterRevocation(parseMarker(note), password.minted, Date.parse(madeAt))
}

describe.each(storedRevocations)('on $engine', (stored) => {
  const { namespace, sets, teams, accounts, backup } = stored

  test('every team and every account is listed unchanged, with its stale password or its unchecked replica', async () => {
    const place = await syncPlace()
    place.pass(Date.parse(madeAt) - place.services.deps.now())
    await loadSets(place.admin, stored)

    const { items } = (await callOver(place, 'GET', 'credentials', namespace)).body
    expect(items).toHaveLength(teams.length + accounts.length)
    for (const { credential, shown } of [...teams, ...accounts]) {
      const listed = items.find(({ metadata }: Anything) => metadata.name === credential)
      expect(listed, credential).toMatchObject(
        withoutMessages({
          metadata: { labels: shown.metadata.labels },
          spec: shown.spec,
          status: shown.status,
        }),
      )
    }
  })

  test('the AccountSet is valid', () => {
    expect(findRejections('AccountSet', sets[0])).toEqual([])
  })

  test('every marker keeps its fields when it is written again', () => {
    for (const { note } of [...accounts, ...backup.accounts])
      expect(JSON.parse(writeMarker(parseMarker(note)))).toEqual(JSON.parse(note))
  })

  test('every password in the backup is stale, and one that was minted after its revocation is not', () => {
    for (const account of backup.accounts)
      expect([findRevocationOf(account)], account.credential).toEqual(markerOf(account).revocations)
    expect(findRevocationOf(findAccount(accounts, 'orchard.grower'))).toBeUndefined()
  })

  test('derives the recorded revocation and the id of the recorded removal from their Secrets', () => {
    const revoked = findAccount(accounts, 'orchard.sprayer')
    expect(summarizeSecret(revoked.object).password).toMatchObject({
      revocation: markerOf(revoked).revocations[0],
    })

    const removed = findAccount(backup.accounts, 'orchard.grafter')
    const [{ credential, id }] = markerOf(removed).revocations
    expect(toRemovedPassword(summarizeSecret(removed.object))).toMatchObject({
      revocation: { credential, id },
    })
  })

  test('a replica is behind until it has the checkpoint, even if the user is locked there', async () => {
    const account = findAccount(accounts, 'orchard.sprayer')
    const marker = parseMarker(account.note)
    const mayBeBehind = vi.fn(async () => true)
    function readStateWith(onReplica: object) {
      const users = new Map([[account.username, { isLocked: true, marker: onReplica }]])
      const replica: Anything = { findUsers: async () => users, mayBeBehind }
      return readReplicaState(replica, account.username, { marker, verifiers: [] })
    }
    expect(await readStateWith(parseMarker(stored.replicaNote))).toBe('behind')
    expect(mayBeBehind).toHaveBeenCalledWith(markerOf(account).checkpoint.position)
    expect(await readStateWith({ ...marker, checkpoint: undefined })).toBe('behind')
    expect(await readStateWith(marker)).toBe('caughtUp')
  })
})

describe('the Login in mid-rotation', () => {
  const { login, loginSecret } = rotation

  test('is valid', () => {
    expect(findRejections('Login', login)).toEqual([])
  })

  test('renders its Secret to the same bytes', () => {
    const [delivery, pair] = [readDelivery(loginSecret), readUserCredentials(loginSecret)]
    expect(delivery && pair && render(login, loginSecret, pair, delivery)).toEqual(loginSecret)
  })

  test('has one workload that its restart took down', () => {
    expect(listDownWorkloads(login.status.restarts)).toEqual(['deployment/cashier'])
  })

  describe('after the upgrade', () => {
    const last = readDelivery(loginSecret) ?? expect.unreachable('the Secret has no record')
    const MINUTE_MS = 60_000

    /** Ten minutes later, only this Deployment is left, and it still has no pod. */
    function observe(name: string): Anything {
      const deployment = rotation.deployments.find(({ metadata }) => metadata.name === name)
      const consumers = [...toConsumers('Deployment', deployment).values()]
      return {
        login,
        secret: loginSecret,
        accounts: new Map(),
        consumers,
        now: Date.parse(last.at) + 10 * MINUTE_MS,
      }
    }

    function review(name: string) {
      const observed = observe(name)
      const state = { reason: 'WaitingForPods', message: '' } as const
      return reviewHealth(observed, {
        last,
        state,
        consumers: observed.consumers,
        stalledSince: Date.parse(last.at),
      })
    }

    test('reports WorkloadDown for a workload that was serving', () => {
      expect(review('cashier')).toMatchObject({
        degraded: { reason: 'WorkloadDown' },
        recheckAt: expect.any(Number),
      })
    })

    test('neither reports nor polls a workload that was down before its restart', () => {
      expect(review('labels')).toMatchObject({
        degraded: undefined,
        recheckAt: undefined,
        restarts: [{ workload: 'deployment/labels', wasServing: false }],
      })
    })

    test('still writes wasServing for a new restart, because the CRD requires it', () => {
      const observed = observe('labels')
      const restarts = addRestarts(observed, last, observed.consumers)
      expect(restarts).toEqual([{ workload: 'deployment/labels', wasServing: true, hasReadyPod: false }])
    })
  })

  test('has unequal users, which doctor recognizes in the status of the AccountSet', () => {
    const sets = storedRevocations.flatMap(({ sets }) => sets)
    expect(isReportedByAccountSet(login, sets, 'UnequalUsers')).toBe(true)
  })
})

test('reads every field of import.json', async () => {
  const { formatVersion: _, ...stored } = JSON.parse(await readFile(pathOf('almanac/import.json'), 'utf8'))
  expect(await readPlan(pathOf('almanac'))).toMatchObject(stored)
})

test("a later import recovers the post-renderer's change from Helm's release record", async () => {
  const reader = createClusterReader(async () => Response.json(imported.helmRecord))
  const release = await readRelease(reader, {
    namespace: 'almanac',
    storageNamespace: 'almanac',
    name: 'tides',
    revision: 2,
  })
  const { patches } = parse(
    await readFile(pathOf('almanac/post-renderers/almanac-tides/kustomization.yaml'), 'utf8'),
  )
  // Of the five patches, the second is the change.
  const { target, patch } = patches[1]
  expect(release && readAppliedPatches(release).map(withAnnotation)).toEqual([{ target, body: parse(patch) }])
})
