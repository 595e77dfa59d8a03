/** test/released-builds/stored-data/format-7.ts runs the controllers and the commands on the same samples, with real servers. */
import { readFile } from 'node:fs/promises'
import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { readAppliedPatches, withAnnotation } from '../../../cli/import/helm/applied-patches.ts'
import { writePostRenderer } from '../../../cli/import/helm/post-renderer.ts'
import { readRelease } from '../../../cli/import/helm/releases.ts'
import { readPlan } from '../../../cli/import/verify/folder.ts'
import { createClusterReader } from '../../../cli/shared/cluster/reader.ts'
import { findRejections } from '../../../cli/shared/manifests/crd/validate.ts'
import { readDelivery, readUserCredentials, render } from '../../../controllers/logins/secret/secret.ts'
import { callOver } from '../../support/in-memory/app-over.ts'
import { syncPlace } from '../../support/in-memory/sync-place.ts'
import type { Anything } from '../../support/kube.ts'
import { loadSets, withoutMessages } from '../../support/samples/stored-account-sets.ts'
import { imported, madeAt, pathOf, storedRotations } from '../../support/samples/stored-admin-rotation.ts'

describe.each(storedRotations)('on $engine', (stored) => {
  const { namespace, sets, teams, accounts, login, loginSecret } = stored

  test('every team and every account is listed unchanged, with its tunnel', async () => {
    const place = await syncPlace()
    place.pass(Date.parse(madeAt) - place.services.deps.now())
    await loadSets(place.admin, stored)

    const { items } = (await callOver(place, 'GET', 'credentials', namespace)).body
    expect(items).toHaveLength(teams.length + accounts.length)
    for (const { credential, shown } of [...teams, ...accounts]) {
      const { missingRights: _, ...status } = shown.status
      const listed = items.find(({ metadata }: Anything) => metadata.name === credential)
      expect(listed, credential).toMatchObject(withoutMessages({ spec: shown.spec, status }))
    }
  })

  test('the AccountSets and the Login are valid', () => {
    for (const object of [...sets, login]) expect(findRejections(object.kind, object)).toEqual([])
  })

  test("the Login's Secret renders to the same bytes", () => {
    const [delivery, pair] = [readDelivery(loginSecret), readUserCredentials(loginSecret)]
    expect(delivery && pair && render(login, loginSecret, pair, delivery)).toEqual(loginSecret)
  })
})

test('reads every field of import.json', async () => {
  const { formatVersion: _, ...stored } = JSON.parse(await readFile(pathOf('wiki/import.json'), 'utf8'))
  expect(await readPlan(pathOf('wiki'))).toMatchObject(stored)
})

test("a later import keeps the post-renderer's patches, which it recovers from Helm's release record", async () => {
  const reader = createClusterReader(async () => Response.json(imported.helmRecord))
  const release = await readRelease(reader, {
    namespace: 'wiki',
    storageNamespace: 'wiki',
    name: 'digest',
    revision: 2,
  })
  const file = 'post-renderers/wiki-digest/kustomization.yaml'
  const { patches } = parse(await readFile(pathOf(`wiki/${file}`), 'utf8'))
  expect(release && writePostRenderer(release, []).get(file)).toContain('digest-login')
  expect(release && readAppliedPatches(release).map(withAnnotation)).toEqual(
    patches.map(({ target, patch }: Anything) => ({ target, body: parse(patch) })),
  )
})
