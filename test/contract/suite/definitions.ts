import { describe, expect, onTestFinished, test } from 'vitest'
import type { Anything } from '../../support/kube.ts'
import type { Contract } from '../contract.ts'
import type { Tenant } from '../tenant.ts'

const DEFINITIONS = '/apis/cozystack.io/v1alpha1/applicationdefinitions'
const ANNOTATION = 'credentials.cozystack.io/definition'
const GOOD = { format: { name: 'sha256' }, accounts: [{ kind: 'ValuesMap', path: 'users' }] }

let kinds = 0

/** Creates a definition for the current test. Its kind is unique, because definitions are cluster-scoped. */
export async function define(
  acme: Tenant,
  change: (definition: Anything) => void,
): Promise<{ kind: string; name: string }> {
  kinds += 1
  const name = `thing${kinds}${acme.namespace.slice(-5)}`
  const kind = `Thing${kinds}${acme.namespace.slice(-5)}`
  const definition = {
    apiVersion: 'cozystack.io/v1alpha1',
    kind: 'ApplicationDefinition',
    metadata: { name, annotations: {} },
    spec: {
      application: { kind, plural: `${name}s`, singular: name, openAPISchema: '{}' },
      release: {
        prefix: `${name}-`,
        chartRef: { kind: 'OCIRepository', name, namespace: 'cozy-system' },
      },
      credentials: structuredClone(GOOD),
    },
  }
  change(definition)
  await acme.admin.create(DEFINITIONS, definition)
  onTestFinished(async () => {
    const isThere = (await acme.admin.find(`${DEFINITIONS}/${name}`)) !== undefined
    if (isThere) await acme.admin.remove(`${DEFINITIONS}/${name}`)
  })
  return { kind, name }
}

export function definitions({ tenant }: Contract): void {
  describe('a definition', () => {
    test('is enough to serve a new kind', async () => {
      const acme = await tenant()
      const { kind } = await define(acme, () => undefined)
      await acme.release(kind, 'one', { users: { etl: {} } })
      expect((await acme.mint('one.etl')).status).toBe(201)
    })

    test('can keep its rules in an annotation', async () => {
      const acme = await tenant()
      const { kind } = await define(acme, (definition) => {
        definition.metadata.annotations[ANNOTATION] = JSON.stringify(GOOD)
        delete definition.spec.credentials
      })
      await acme.release(kind, 'one', { users: { etl: {} } })
      expect((await acme.mint('one.etl')).status).toBe(201)
    })

    test('without rules serves no credentials', async () => {
      const acme = await tenant()
      const { kind } = await define(acme, (definition) => {
        delete definition.spec.credentials
      })
      await acme.release(kind, 'one', { users: { etl: {} } })
      const answer = await acme.mint('one.etl')
      expect(answer.status).toBe(404)
      expect(answer.body.message).toContain('HelmRelease "one" does not declare this account')
      expect(answer.body.message).toContain(`the kind ${kind} has no spec.credentials`)
      await acme.release('NoSuchKind', 'two', { users: { etl: {} } })
      expect((await acme.mint('two.etl')).status).toBe(404)
    })

    test.each([
      ['an unknown format', 'spec.credentials.format.name', { ...GOOD, format: { name: 'md5' } }],
      [
        'a source of an unknown kind',
        'spec.credentials.accounts[1].kind',
        { ...GOOD, accounts: [...GOOD.accounts, { kind: 'Script', script: 'users' }] },
      ],
      [
        'an expression that does not compile',
        'spec.credentials.accounts[1].expression',
        { ...GOOD, accounts: [...GOOD.accounts, { kind: 'Expression', expression: 'values.users' }] },
      ],
      [
        'a reserved label',
        'spec.credentials.secretLabels',
        { ...GOOD, secretLabels: { 'app.kubernetes.io/name': 'x' } },
      ],
      [
        'plaintext in Helm values',
        'spec.credentials.valuesPath',
        { ...GOOD, format: { name: 'plaintext' }, valuesPath: '_accounts' },
      ],
    ])('with %s fails closed and names the field', async (_name, field, credentials) => {
      const acme = await tenant()
      const { kind, name } = await define(acme, (definition) => {
        // Use the annotation, because the CRD's schema might reject the field first.
        delete definition.spec.credentials
        definition.metadata.annotations[ANNOTATION] = JSON.stringify(credentials)
      })
      await acme.release(kind, 'one', { users: { etl: { note: 'private-value' } } })
      const answer = await acme.mint('one.etl')
      expect(answer.status).toBe(500)
      expect(answer.body).toMatchObject({ kind: 'Status', reason: 'InternalError', code: 500 })
      expect(answer.body.message).toContain(`ApplicationDefinition "${name}" is wrong: ${field}`)
      expect(answer.text).not.toContain('private-value')
      expect((await acme.revoke('one.etl')).status).toBe(500)
      expect(await acme.secret('one.etl')).toBeUndefined()
    })

    test.each([
      ['is not JSON', GOOD, '{'],
      ['is not an object', GOOD, '[]'],
      ['differs from the field', GOOD, JSON.stringify({ ...GOOD, format: { name: 'plaintext' } })],
      [
        'gives a field twice',
        undefined,
        '{"format":{"name":"md5"},"format":{"name":"sha256"},"accounts":[{"kind":"ValuesMap","path":"users"}]}',
      ],
      [
        // A boolean is not converted to a string.
        'has a label that is not a string',
        undefined,
        JSON.stringify({ ...GOOD, secretLabels: { 'cnpg.io/reload': true } }),
      ],
    ])('whose annotation %s fails closed', async (_name, credentials, annotation) => {
      const acme = await tenant()
      const { kind, name } = await define(acme, (definition) => {
        definition.spec.credentials = credentials
        definition.metadata.annotations[ANNOTATION] = annotation
      })
      await acme.release(kind, 'one', { users: { etl: {} } })
      const answer = await acme.mint('one.etl')
      expect(answer.status).toBe(500)
      expect(answer.body.message).toContain(`ApplicationDefinition "${name}" is wrong: `)
      expect(await acme.secret('one.etl')).toBeUndefined()
    })

    test('can have the same rules in the field and the annotation, in any key order', async () => {
      const acme = await tenant()
      const { kind } = await define(acme, (definition) => {
        const { format, accounts } = GOOD
        definition.metadata.annotations[ANNOTATION] = JSON.stringify({ accounts, format })
      })
      await acme.release(kind, 'one', { users: { etl: {} } })
      expect((await acme.mint('one.etl')).status).toBe(201)
    })

    test('that becomes invalid stops mints but not reads', async () => {
      const acme = await tenant()
      const { kind, name } = await define(acme, () => undefined)
      await acme.release(kind, 'one', { users: { etl: {} } })
      await acme.mint('one.etl')
      const before = await acme.secret('one.etl')
      await acme.admin.change(`${DEFINITIONS}/${name}`, (definition) => {
        definition.spec.credentials.format.name = 'md5'
      })
      expect((await acme.mint('one.etl')).status).toBe(500)
      expect((await acme.get('one.etl')).body.status.password.origin).toBe('Minted')
      expect((await acme.list()).body.items).toHaveLength(1)
      expect(await acme.secret('one.etl')).toEqual(before)
    })

    test('is invalid if spec.secrets would expose an account Secret', async () => {
      const acme = await tenant()
      const { kind } = await define(acme, (definition) => {
        definition.spec.secrets = {
          include: [{ matchLabels: { 'apps.cozystack.io/application.name': 'one' } }],
        }
      })
      await acme.release(kind, 'one', { users: { etl: {} } })
      const answer = await acme.mint('one.etl')
      expect(answer.status).toBe(500)
      expect(answer.body.message).toContain('spec.secrets')
    })

    test('given twice for one kind stops that kind only', async () => {
      const acme = await tenant()
      const { kind, name } = await define(acme, () => undefined)
      const second = await define(acme, (definition) => {
        definition.spec.application.kind = kind
      })
      await acme.release(kind, 'one', { users: { etl: {} } })
      await acme.release('ClickHouse', 'events', { users: { etl: {} } })
      const answer = await acme.mint('one.etl')
      expect(answer.status).toBe(500)
      for (const each of [name, second.name]) expect(answer.body.message).toContain(each)
      expect((await acme.mint('clickhouse-events.etl')).status).toBe(201)
      await acme.admin.remove(`${DEFINITIONS}/${second.name}`)
      expect((await acme.mint('one.etl')).status).toBe(201)
    })

    test('that is deleted stops mints but not reads', async () => {
      const acme = await tenant()
      const { kind, name } = await define(acme, () => undefined)
      await acme.release(kind, 'one', { users: { etl: {} } })
      await acme.mint('one.etl')
      await acme.admin.remove(`${DEFINITIONS}/${name}`)
      expect((await acme.mint('one.etl')).status).toBe(404)
      expect((await acme.get('one.etl')).status).toBe(200)
      expect((await acme.list()).body.items).toHaveLength(1)
    })

    test('sets its secretLabels on create and on update', async () => {
      const acme = await tenant()
      const { kind } = await define(acme, (definition) => {
        definition.spec.credentials.secretLabels = { 'example.com/watch': 'yes' }
      })
      await acme.release(kind, 'one', { users: { etl: {} } })
      for (let round = 0; round < 2; round += 1) {
        await acme.mint('one.etl')
        expect((await acme.secret('one.etl')).metadata.labels['example.com/watch']).toBe('yes')
      }
    })
  })

  describe('values', () => {
    test('a malformed user is 422, and the other users can still be minted', async () => {
      const acme = await tenant()
      await acme.release('ClickHouse', 'events', {
        users: { u5: {}, u6: null, u7: '', u8: { password: 'inline' } },
      })
      const answers = await Promise.all(
        ['u5', 'u6', 'u7', 'u8'].map((user) => acme.mint(`clickhouse-events.${user}`)),
      )
      expect(answers.map(({ status }) => status)).toEqual([201, 404, 422, 201])
      expect(answers[2]?.body.details.causes).toEqual([
        {
          reason: 'FieldValueTypeInvalid',
          field: 'spec.values.users["u7"]',
          message: 'must be a map, and is a string',
        },
      ])
      expect(answers[3]?.text).not.toContain('inline')
    })

    test.each([
      ['a list', { users: [] }, 422],
      ['a string', { users: 'abc' }, 422],
      ['missing', {}, 404],
    ])('users that are %s', async (_name, values, status) => {
      const acme = await tenant()
      await acme.release('ClickHouse', 'events', values)
      const answer = await acme.mint('clickhouse-events.u5')
      expect(answer.status).toBe(status)
      if (status === 422) expect(answer.body.message).toContain('spec.values.users')
    })

    test('a release without values is 404', async () => {
      const acme = await tenant()
      await acme.release('ClickHouse', 'events', {}, { spec: { values: undefined } })
      expect((await acme.mint('clickhouse-events.u5')).status).toBe(404)
    })

    test.each([
      [{}, 201],
      [{ authEnabled: true }, 201],
      [{ authEnabled: false }, 404],
      [{ authEnabled: 'yes' }, 422],
    ])('%j make the mint of a conditional account return %i', async (values, status) => {
      const acme = await tenant()
      await acme.release('Redis', 'cache', values)
      expect((await acme.mint('redis-cache.default')).status).toBe(status)
    })

    test('with a username that is too long or contains a control character are 422 for that user only', async () => {
      const acme = await tenant()
      const long = 'u'.repeat(64)
      await acme.release('ClickHouse', 'events', { users: { [long]: {}, 'a\tb': {}, ok: {} } })
      expect((await acme.mint(`clickhouse-events.${long}`)).status).toBe(422)
      expect((await acme.mint('clickhouse-events.a-b')).status).toBe(422)
      expect((await acme.mint('clickhouse-events.ok')).status).toBe(201)
    })

    test('with more than 256 accounts are 422', async () => {
      const acme = await tenant()
      const users = Object.fromEntries(Array.from({ length: 257 }, (_, index) => [`u${index}`, {}]))
      await acme.release('ClickHouse', 'events', { users })
      expect((await acme.mint('clickhouse-events.u1')).status).toBe(422)
    })
  })
}
