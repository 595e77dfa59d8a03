import { beforeAll, describe, expect, test } from 'vitest'
import { namesIn, type Open, release, secret } from '../client.ts'

export function reads(open: Open): void {
  /** The Secrets `a` to `c` have labels, and `d` has none. */
  async function openWithSecrets() {
    const api = await open()
    const labelsOf = { d: {}, c: { name: 'c', odd: '' }, b: { name: 'b' }, a: { name: 'a', odd: '' } }
    for (const [name, labels] of Object.entries(labelsOf))
      await api.post(api.secrets, secret(name, { labels }))
    return api
  }

  describe('reading', () => {
    let api: Awaited<ReturnType<Open>>
    beforeAll(async () => {
      api = await openWithSecrets()
    })

    test('a missing object gives a Status that names it, and a missing namespace an empty list', async () => {
      const { body } = await api.send('GET', `${api.secrets}/x`)
      expect(body).toMatchObject({ kind: 'Status', code: 404, reason: 'NotFound', details: { name: 'x' } })
      expect(await api.names('/api/v1/namespaces/nowhere/secrets')).toEqual([])
    })

    test.each([
      '/banana',
      '/apis/none.example/v1/namespaces/default/bananas/a',
      '/apis/helm.toolkit.fluxcd.io/v9/helmreleases',
    ])('%s gives a 404 in plain text', async (path) => {
      expect(await api.send('GET', path)).toEqual({ code: 404, body: '404 page not found\n' })
    })

    test('list items have a kind only if they are custom resources', async () => {
      await api.post(api.releases, release('r'))
      expect((await api.get(api.secrets)).items[0]).not.toHaveProperty('kind')
      expect(await api.get(api.releases)).toMatchObject({
        kind: 'HelmReleaseList',
        metadata: { continue: '' },
        items: [{ kind: 'HelmRelease' }],
      })
    })

    test.each([
      ['labelSelector=', 'abcd'],
      ['labelSelector=name', 'abc'],
      ['labelSelector=!name', 'd'],
      ['labelSelector=constructor', ''],
      ['labelSelector= name == a , odd', 'a'],
      ['labelSelector=name!=a', 'bcd'],
      ['labelSelector=name in (a,b),odd', 'a'],
      ['labelSelector=name notin (a, b)', 'cd'],
      ['labelSelector=odd=', 'ac'],
      ['labelSelector=odd in (,x)', 'ac'],
      ['fieldSelector=metadata.name=a', 'a'],
      ['fieldSelector=metadata.namespace!=default,metadata.name!=a', 'bcd'],
      ['limit=0', 'abcd'],
    ])('?%s lists %j', async (query, names) => {
      expect(await api.names(`${api.secrets}?${query}`)).toEqual([...names])
    })

    test.each([
      ...['a,', 'a===b', 'a=b c', '!a=b', 'a in b', 'a in (b', 'a=-b'].map((text) => `labelSelector=${text}`),
      'fieldSelector=data.username=a',
      'fieldSelector=status.phase=Pending',
      'limit=abc',
      'continue=abc',
      'continue=*',
    ])('?%s is a bad request', async (query) => {
      expect(await api.outcome('GET', `${api.secrets}?${query}`)).toBe('400 BadRequest')
    })

    test.each([
      ['/apis/apps/v1', 'deployments'],
      ['/apis/apps/v1', 'statefulsets'],
      ['/apis/apps/v1', 'daemonsets'],
      ['/apis/batch/v1', 'cronjobs'],
      ['/api/v1', 'pods?fieldSelector=status.phase!=Succeeded,status.phase!=Failed'],
    ])('%s lists %s', async (root, resource) => {
      expect(await api.names(api.path(root, resource))).toEqual([])
    })

    test('a list with a selector may end in an empty page', async () => {
      const path = `${api.secrets}?labelSelector=name&limit=3`
      const { metadata } = await api.get(path)
      expect(await api.names(`${path}&continue=${metadata.continue}`)).toEqual([])
    })

    test('all pages show one version, whatever is written meanwhile', async () => {
      const { get, post, remove, secrets } = await openWithSecrets()
      const first = await get(`${secrets}?limit=2`)
      await post(secrets, secret('bb'))
      await remove(`${secrets}/d`)
      const second = await get(`${secrets}?limit=2&continue=${first.metadata.continue}`)
      expect([first, second].flatMap(namesIn)).toEqual([...'abcd'])
      expect(second.metadata).toEqual({ resourceVersion: first.metadata.resourceVersion })
    })

    test('a list of all namespaces is sorted by key, in which "-" comes before "/"', async () => {
      const { post, names, secrets, namespace } = await open()
      const labels = { [namespace]: '' }
      await post(secrets, secret('a', { labels }))
      await post('/api/v1/namespaces', { metadata: { name: `${namespace}-2` } })
      await post(`/api/v1/namespaces/${namespace}-2/secrets`, secret('z', { labels }))
      expect(await names(`/api/v1/secrets?labelSelector=${namespace}`)).toEqual(['z', 'a'])
    })
  })
}
