import { describe, expect, test } from 'vitest'
import { decode } from '../../support/kube.ts'
import { wiringOf } from '../../support/samples/wiring.ts'
import { GROUP } from '../backend.ts'
import type { Contract } from '../contract.ts'
import type { Tenant } from '../tenant.ts'
import { watchAs } from '../watch.ts'

export const ETL = 'clickhouse-events.etl'
const waiting = (waitSeconds: unknown) => ({ body: { spec: { waitSeconds } } })

/** A ClickHouse, because its operator reports in a ConfigMap and needs no custom resource. `applies` plays the operator. */
export async function withClickHouse(acme: Tenant) {
  const maps = `/api/v1/namespaces/${acme.namespace}/configmaps`
  const name = 'chi-storage-clickhouse-events'
  const dataOf = (value: string) => ({
    'status-normalizedCompleted': JSON.stringify({
      spec: { configuration: { users: { 'etl/password_sha256_hex': value } } },
    }),
  })
  const spec = { valuesFrom: wiringOf('clickhouse-events', ['etl', 'other']) }
  await acme.release('ClickHouse', 'events', { users: { etl: {}, other: {} } }, { spec })
  await acme.admin.create(maps, {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name },
    data: dataOf('old'),
  })
  const written = () => expect.poll(() => acme.secret(ETL)).toBeDefined()
  const applies = async () => {
    await written()
    const data = dataOf(decode((await acme.secret(ETL)).data.password))
    await acme.admin.change(`${maps}/${name}`, (map) => Object.assign(map, { data }))
  }
  return { ...acme, written, applies }
}

export function applied({ tenant }: Contract): void {
  describe('waitSeconds', () => {
    test('responds once the engine has applied the password, even if the metadata has changed', async () => {
      const acme = await withClickHouse(await tenant())
      const minted = acme.mint(ETL, waiting(30))
      await acme.written()
      await acme.admin.change(acme.secretPath(ETL), ({ metadata }) =>
        Object.assign(metadata.labels, { a: 'b' }),
      )
      await acme.applies()
      expect((await minted).body.status).toMatchObject({ applied: true, password: expect.any(String) })
      expect((await acme.get(ETL)).body.status.conditions).toMatchObject([
        { type: 'Applied', status: 'True' },
      ])
      await acme.revoke(ETL)
      expect((await acme.list()).body.items[0].status.conditions).toMatchObject([
        { status: 'False', reason: 'Pending' },
      ])
    })

    test.each([
      [ETL, 1, 'Pending'],
      ['clickhouse-events.other', 30, 'NotReported'],
    ])('shows the password of %s although it is not confirmed', async (name, seconds, reason) => {
      const { status, body, headers } = await (await withClickHouse(await tenant())).mint(
        name,
        waiting(seconds),
      )
      expect([status, headers.get('warning')]).toEqual([
        201,
        expect.stringContaining('not known to be applied'),
      ])
      expect(body.status).toMatchObject({
        password: expect.any(String),
        applied: false,
        conditions: [{ reason }],
      })
    })

    test('reports Superseded if the engine applies a later mint', async () => {
      const acme = await withClickHouse(await tenant())
      const first = acme.mint(ETL, waiting(30))
      await acme.written()
      await acme.mint(ETL)
      await acme.applies()
      expect((await first).body.status).toMatchObject({
        applied: false,
        conditions: [{ reason: 'Superseded' }],
      })
    })

    test('is checked before the write, and ignored in a dry run', async () => {
      const acme = await withClickHouse(await tenant())
      for (const wrong of [0, 31, 1.5, '5', true]) {
        expect((await acme.mint(ETL, waiting(wrong))).body).toMatchObject({
          code: 422,
          details: { causes: [{ field: 'spec.waitSeconds' }] },
        })
      }
      expect(
        Object.keys((await acme.mint(ETL, { ...waiting(30), query: 'dryRun=All' })).body.status),
      ).toEqual(['username', 'issuedAt'])
      expect(await acme.secret(ETL)).toBeUndefined()
    })
  })
}

export function watches({ tenant, backend }: Contract): void {
  const watch = (acme: Tenant, query: string) => watchAs(backend(), acme, 'viewer', query)

  describe('a watch', () => {
    test('sends the current state, each change of the Secret or the engine, and the deletion', async () => {
      const acme = await withClickHouse(await tenant())
      await acme.mint(ETL)
      const { sees, events } = await watch(
        acme,
        `fieldSelector=metadata.name=${ETL}&sendInitialEvents=true&allowWatchBookmarks=true`,
      )
      await sees('ADDED Minted Pending')
      await acme.mint('clickhouse-events.other')
      await acme.applies()
      await sees('ADDED Minted Pending', 'MODIFIED Minted Applied')
      await acme.revoke(ETL)
      await acme.admin.remove(acme.secretPath(ETL))
      await sees(
        'ADDED Minted Pending',
        'MODIFIED Minted Applied',
        'MODIFIED Revoked Pending',
        'DELETED Revoked',
      )
      expect(events()[1]).toMatchObject({
        type: 'BOOKMARK',
        object: { kind: 'Credential', metadata: { annotations: { 'k8s.io/initial-events-end': 'true' } } },
      })
    })

    test('resumes from a resourceVersion, including engine changes since then', async () => {
      const acme = await withClickHouse(await tenant())
      await acme.mint(ETL)
      const { resourceVersion } = (await acme.list()).body.metadata
      await acme.applies()
      await acme.mint('clickhouse-events.other')
      await acme.revoke('clickhouse-events.other')
      const { sees, events } = await watch(acme, `resourceVersion=${resourceVersion}`)
      await sees('MODIFIED Minted Applied', 'ADDED Minted NotReported', 'MODIFIED Revoked NotReported')
      expect(events()).toHaveLength(3)
    })

    test('tells an informer that an engine has stopped reporting while it was away', async () => {
      const acme = await withClickHouse(await tenant())
      await acme.mint(ETL)
      const { resourceVersion } = (await acme.list()).body.metadata
      await acme.admin.remove(`/api/v1/namespaces/${acme.namespace}/configmaps/chi-storage-clickhouse-events`)
      await (await watch(acme, `resourceVersion=${resourceVersion}&allowWatchBookmarks=true`)).sees(
        'MODIFIED Minted NotReported',
      )
    })

    test('deletes a Credential whose Secret stops being valid, and adds it again', async () => {
      const acme = await withClickHouse(await tenant())
      await acme.mint(ETL)
      const { sees } = await watch(acme, '')
      for (const username of ['x', 'y', 'etl'])
        await acme.admin.change(acme.secretPath(ETL), ({ data }) =>
          Object.assign(data, { username: btoa(username) }),
        )
      await sees('ADDED Minted Pending', 'DELETED Minted', 'ADDED Minted Pending')
    })

    test('ends after timeoutSeconds, and not before', async () => {
      const acme = await tenant()
      const start = performance.now()
      await (await watch(acme, 'timeoutSeconds=1')).ended
      // A busy machine only makes it longer. A timer may fire a moment early.
      expect(performance.now() - start).toBeGreaterThan(900)
    })

    test('needs the verb watch, granted cluster-wide to watch all namespaces', async () => {
      const acme = await tenant()
      expect((await acme.list('watch=1', { as: 'stranger' })).body.message).toContain('cannot watch')
      expect((await acme.list('watch=1&resourceVersion=x')).status).toBe(400)
      for (const query of ['', '?watch=1', `?fieldSelector=metadata.namespace=${acme.namespace}`]) {
        const all = await backend().call(`/apis/${GROUP}/v1alpha1/credentials${query}`, {
          headers: { Authorization: `Bearer ${acme.tokens.admin}` },
        })
        expect(await all.json()).toMatchObject({
          code: 403,
          message: expect.stringContaining('at the cluster scope'),
        })
      }
    })
  })
}
