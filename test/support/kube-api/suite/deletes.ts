import { describe, expect, test } from 'vitest'
import { MERGE_PATCH, type Open, release, secret } from '../client.ts'

const HELD = { finalizers: ['example.org/hold'] }
const RELEASED = { metadata: { finalizers: null } }

type Owner = { apiVersion: string; kind: string; metadata: { name: string; uid: string } }

const ownedBy = (...owners: readonly Owner[]) => ({
  ownerReferences: owners.map(({ apiVersion, kind, metadata: { name, uid } }) => ({
    apiVersion,
    kind,
    name,
    uid,
  })),
})

export function deletes(open: Open): void {
  describe('a delete', () => {
    test.each([
      ['a', undefined, '200', []],
      ['b', undefined, '404 NotFound', ['a']],
      ['a', { preconditions: { uid: 'other' } }, '409 Conflict', ['a']],
      ['a', { preconditions: { uid: '' } }, '409 Conflict', ['a']],
      ['a', { preconditions: { resourceVersion: '0' } }, '409 Conflict', ['a']],
      ['a', { dryRun: ['All'] }, '200', ['a']],
      ['a?dryRun=All', undefined, '200', ['a']],
      // A body makes the server ignore the query.
      ['a?dryRun=All', {}, '200', []],
    ])('of %s with the options %j gets %s and leaves %j', async (name, options, expected, left) => {
      const { post, outcome, names, secrets } = await open()
      await post(secrets, secret('a'))
      expect(await outcome('DELETE', `${secrets}/${name}`, options)).toBe(expected)
      expect(await names(secrets)).toEqual(left)
    })

    test('waits for finalizers', async () => {
      const { post, remove, patch, outcome, names, releases } = await open()
      const { uid, resourceVersion } = (await post(releases, release('r', HELD))).metadata
      const marked = await remove(`${releases}/r`, { preconditions: { uid, resourceVersion } })
      expect(marked.metadata).toMatchObject({ generation: 2, deletionTimestamp: expect.any(String) })
      expect(await remove(`${releases}/r`)).toEqual(marked)
      await patch(`${releases}/r`, { spec: { suspend: true } }, MERGE_PATCH)
      expect(await outcome('POST', releases, release('r'))).toBe('409 AlreadyExists')
      await patch(`${releases}/r`, RELEASED, MERGE_PATCH)
      expect(await names(releases)).toEqual([])
    })

    test('is followed by the garbage collector', async () => {
      const { post, remove, get, names, secrets, releases } = await open()
      const [gone, living] = [await post(releases, release('gone')), await post(releases, release('living'))]
      const child = await post(secrets, secret('child', ownedBy(gone)))
      await post(secrets, secret('grandchild', ownedBy(child)))
      await post(secrets, secret('held', { ...ownedBy(gone), ...HELD }))
      await post(secrets, secret('shared', ownedBy(gone, living)))
      await post(
        secrets,
        secret('stale', ownedBy({ ...living, metadata: { name: 'living', uid: 'earlier' } })),
      )
      await remove(`${releases}/gone`)
      await expect.poll(() => names(secrets)).toEqual(['held', 'shared'])
      await expect.poll(() => get(`${secrets}/held`)).toHaveProperty('metadata.deletionTimestamp')
      await expect.poll(() => get(`${secrets}/shared`)).toMatchObject({ metadata: ownedBy(living) })
    })

    test('of a namespace rejects new objects, and completes when the namespace is empty', async () => {
      const { post, remove, patch, send, outcome, names, secrets, namespace } = await open()
      const path = `/api/v1/namespaces/${namespace}`
      await post(secrets, secret('held', HELD))
      await post(secrets, secret('free'))
      expect((await remove(path)).status.phase).toBe('Terminating')
      await expect.poll(() => names(secrets)).toEqual(['held'])
      expect((await send('POST', secrets, secret('late'))).body).toMatchObject({
        code: 403,
        message: expect.stringMatching(/because it is being terminated$/),
        details: { causes: [{ reason: 'NamespaceTerminating' }] },
      })
      await patch(`${secrets}/held`, RELEASED, MERGE_PATCH)
      await expect.poll(() => outcome('GET', path), { timeout: 60_000 }).toBe('404 NotFound')
    })
  })
}
