/** What `check` and `doctor` say about a platform whose charts or definitions have not kept up with its accounts. */
import { describe, expect, test } from 'vitest'
import { stringify } from 'yaml'
import { writeRecord } from '../../../../src/credentials/secret/record.ts'
import { DEFINITION_ANNOTATION } from '../../../../src/definitions/block.ts'
import { releaseOf } from '../../../contract/tenant.ts'
import type { Anything } from '../../../support/kube.ts'
import { check as checkFiles } from '../../../support/processes/check.ts'
import { postgres } from '../../../support/samples/definition-blocks.ts'
import { wiringOf } from '../../../support/samples/wiring.ts'
import { answerTo, check, PREFIX, set, VERIFIER } from '../doctor/cases.ts'
import { ago, type Cluster, createCluster, object } from '../doctor/cluster.ts'

const RELEASE = 'postgres-orders'
const BY_VALUES = { ...postgres, format: { name: 'sha256' }, valuesPath: '_accounts' }

const definitionOf = (credentials: object): Anything =>
  object('cozystack.io/v1alpha1', 'ApplicationDefinition', 'postgres', {
    spec: { application: { kind: 'Postgres' }, credentials },
  })
const ordersWith = (metadata: object = {}, spec: object = {}) =>
  releaseOf(
    'Postgres',
    'orders',
    { users: { web: {} } },
    { metadata: { namespace: 'acme', ...metadata }, spec },
  )
const legacyOf = (stringData: object, namespace = 'acme') =>
  object('v1', 'Secret', `${namespace}/${RELEASE}-credentials`, { stringData })

function moveToAnnotation({ metadata, spec }: Anything): void {
  metadata.annotations = { [DEFINITION_ANNOTATION]: JSON.stringify(spec.credentials) }
  delete spec.credentials
}

describe('doctor', () => {
  const definition = (cluster: Cluster) => cluster.find('ApplicationDefinition', 'postgres')
  const loseBlock = (cluster: Cluster) => delete definition(cluster).spec.credentials

  function addPlatform(cluster: Cluster): void {
    const secret = object('v1', 'Secret', `acme/${RELEASE}.web.account`, {
      type: 'kubernetes.io/basic-auth',
      stringData: { username: 'web', password: VERIFIER },
    })
    const record = writeRecord({
      origin: 'Migrated',
      history: [{ operation: 'Migrate', at: ago(0), by: 'hook' }],
    })
    set(secret.metadata, {
      labels: { [`${PREFIX}account`]: 'true', 'apps.cozystack.io/application.kind': 'Postgres' },
      annotations: { [`${PREFIX}release-uid`]: 'uid', ...record },
    })
    cluster.add(definitionOf(postgres), ordersWith(), secret)
  }

  const HOLDS_PASSWORD =
    /^warning definitions helmrelease\/postgres-orders in acme: Secret \S+ still holds a password for user "web".* => switch to a chart/
  const LOST_BLOCK =
    /^warning definitions kind Postgres: .* Secret acme\/postgres-orders.web.account.* => .* annotation credentials.cozystack.io\/definition/

  check(
    'knative',
    [
      ['a finished conversion', (c) => c.add(legacyOf({ postgres: 'hunter2' }))],
      ['a legacy password', (c) => c.add(legacyOf({ web: 'hunter2' })), HOLDS_PASSWORD],
      ["another tenant's legacy password", (c) => c.add(legacyOf({ web: 'hunter2' }, 'other'))],
      [
        'a legacy password, and no account Secret yet',
        (c) => [c.add(legacyOf({ web: 'hunter2' })), c.remove('Secret', `${RELEASE}.web.account`)],
        HOLDS_PASSWORD,
      ],
      [
        'a legacy password, and the block in the annotation',
        (c) => [c.add(legacyOf({ web: 'hunter2' })), moveToAnnotation(definition(c))],
        HOLDS_PASSWORD,
      ],
      [
        'a release that is not wired',
        (c) => set(definition(c).spec, { credentials: BY_VALUES }),
        /^warning definitions helmrelease\S+ in acme: spec.valuesFrom .* user "web".* => write the HelmRelease again.* webhooks cover its kind/,
      ],
      [
        'a release that is wired',
        (c) => {
          set(definition(c).spec, { credentials: BY_VALUES })
          set(c.find('HelmRelease', RELEASE).spec, { valuesFrom: wiringOf(RELEASE, ['web']) })
        },
      ],
      ['a definition that has lost its block', loseBlock, LOST_BLOCK],
      ['no definition at all', (c) => c.remove('ApplicationDefinition', 'postgres'), LOST_BLOCK],
      [
        'a CredentialTemplate in place of the block',
        (c) => [
          loseBlock(c),
          c.add(object('cozystack.io/v1alpha1', 'CredentialTemplate', `acme/${RELEASE}.web`)),
        ],
      ],
      [
        'an annotation that differs from the field',
        (c) => [moveToAnnotation(definition(c)), set(definition(c).spec, { credentials: BY_VALUES })],
        /^error definitions kind Postgres: .* differs from spec.credentials/,
      ],
      [
        'no permission to list releases',
        (c) => answerTo(c, /helmreleases$/, 403),
        /^skipped definitions .* list helmreleases/,
      ],
    ],
    addPlatform,
  )

  test('does not mention definitions in a cluster that has none', async () => {
    const findings = await createCluster('knative').examine()
    expect(findings.map((finding) => finding.check)).not.toContain('definitions')
  })
})

describe('check', () => {
  async function warnings(objects: readonly object[], release: object): Promise<readonly string[]> {
    const files = [objects.map((each) => stringify(each)).join('---\n')]
    const { code, stdout, stderr } = await checkFiles(files, stringify(release))
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
    expect(stdout).not.toContain('hunter2')
    return stdout.split('\n').filter((line) => line.includes('warning'))
  }

  test.each([
    ['field', () => {}],
    ['annotation', moveToAnnotation],
  ])('warns of a chart that renders a legacy password, with the block in the %s', async (_, move) => {
    const definition = definitionOf(postgres)
    move(definition)
    expect(await warnings([definition, legacyOf({ web: 'hunter2' })], ordersWith())).toEqual([
      expect.stringContaining('still holds a password for user "web"'),
    ])
    expect(await warnings([definition, legacyOf({ postgres: 'hunter2' })], ordersWith())).toEqual([])
  })

  test('warns of a legacy Secret that belongs to one user', async () => {
    const definition = definitionOf({ ...postgres, legacy: { secretName: '{release}-user-{user}' } })
    const secret = legacyOf({ password: 'hunter2' })
    set(secret.metadata, { name: `${RELEASE}-user-web` })
    expect(await warnings([definition, secret], ordersWith())).toEqual([
      expect.stringContaining(`Secret ${RELEASE}-user-web still holds a password for user "web"`),
    ])
  })

  test('warns of a release that is not wired, but only if it was read from a cluster', async () => {
    const files = [definitionOf(BY_VALUES)]
    const valuesFrom = wiringOf(RELEASE, ['web'])
    expect(await warnings(files, ordersWith({ uid: 'uid' }))).toEqual([
      expect.stringContaining('spec.valuesFrom'),
    ])
    expect(await warnings(files, ordersWith({ uid: 'uid' }, { valuesFrom }))).toEqual([])
    expect(await warnings(files, ordersWith())).toEqual([])
  })

  test('explains what to remove from a schema that requires a password, and from values with a reserved user', async () => {
    const definition = definitionOf(postgres)
    const users = { type: 'object', additionalProperties: { required: ['maxUserConnections', 'password'] } }
    definition.spec.application.openAPISchema = JSON.stringify({ properties: { users } })
    const release = releaseOf('Postgres', 'orders', { users: { postgres: {} } })
    expect((await checkFiles([stringify(definition)], stringify(release))).stderr.split('\n')).toEqual([
      expect.stringMatching(
        /remove "password" from properties.users.additionalProperties.required.*values.schema.json/,
      ),
      expect.stringContaining('"postgres" is reserved for a platform account: remove the key'),
    ])
  })
})
