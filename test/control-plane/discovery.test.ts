import { beforeAll, describe, expect, test } from 'vitest'
import { startAggregated } from '../support/control-plane/aggregated.ts'
import { succeed } from '../support/control-plane/stand-ins.ts'
import type { ControlPlane } from '../support/control-plane/start.ts'
import { eventually } from '../support/eventually.ts'
import type { Anything } from '../support/kube.ts'
import { danglingRefs } from '../support/openapi.ts'

const GROUP = 'credentials.cozystack.io'
const VERSION = `/apis/${GROUP}/v1alpha1`
const OURS = 'io.cozystack.credentials.v1alpha1.'
const AGGREGATED = 'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList'

let plane: ControlPlane

beforeAll(async () => {
  const aggregated = await startAggregated()
  plane = aggregated.plane
  return aggregated.stop
})

const kubectl = (args: readonly string[]) => succeed(plane, args)

const ask = (path: string, accept = 'application/json'): Promise<Response> =>
  plane.adminFetch(new Request(`${plane.url}${path}`, { headers: { Accept: accept } }))

const read = async (path: string, accept?: string): Promise<Anything> => (await ask(path, accept)).json()

describe('kube-apiserver', () => {
  test('merges the aggregated discovery document', async () => {
    const ours = async () =>
      (await read('/apis', AGGREGATED)).items.find(({ metadata }: Anything) => metadata.name === GROUP)
    // The group is listed as Stale until kube-apiserver has fetched its document.
    await eventually('the group is current', async () => (await ours())?.versions[0].freshness === 'Current')
    const [{ resources }] = (await ours()).versions
    expect(resources[0].subresources).toMatchObject([{ subresource: 'mint' }, { subresource: 'revoke' }])
  })

  test('merges the OpenAPI document with its own, and breaks and renames nothing', async () => {
    const merged = async () => read('/openapi/v2')
    await eventually('the calls are in /openapi/v2', async () =>
      Object.keys((await merged()).paths).some((path) => path.startsWith(VERSION)),
    )
    const document = await merged()
    const { definitions, paths } = document
    expect(Object.keys(paths).filter((path) => path.startsWith(VERSION))).toHaveLength(7)
    expect(Object.keys(definitions)).toContain(`${OURS}Credential`)
    expect(Object.keys(definitions).filter((name) => /_v\d+$/.test(name))).toEqual([])
    expect(danglingRefs(document)).toEqual([])
    // Its parser for protobuf takes no field that OpenAPI does not have.
    const protobuf = await ask('/openapi/v2', 'application/com.github.proto-openapi.spec.v2@v1.0+protobuf')
    expect(protobuf.status).toBe(200)
    expect(Buffer.from(await protobuf.arrayBuffer()).includes(`${OURS}Credential`)).toBe(true)
  })

  test('proxies the OpenAPI 3 document by its hash', async () => {
    const key = `apis/${GROUP}/v1alpha1`
    const index = async () => (await read('/openapi/v3')).paths[key]
    await eventually('the group is in /openapi/v3', async () => (await index()) !== undefined)
    const document = await ask((await index()).serverRelativeURL)
    expect(document.headers.get('cache-control')).toContain('immutable')
    const { components }: Anything = await document.json()
    expect(components.schemas[`${OURS}CredentialRequest`].description).toContain('CONTAINS THE PASSWORD')
    const other = await ask(`/openapi/v3/${key}?hash=OTHER`)
    expect(other.status).toBe(200)
    expect(other.headers.get('cache-control')).not.toContain('immutable')
  })
})

describe('kubectl', () => {
  test('lists the resource', async () => {
    const out = await kubectl(['api-resources', `--api-group=${GROUP}`, '-o', 'wide'])
    expect(out).toMatch(/^NAME.*\ncredentials +\S+v1alpha1 +true +Credential +get,list,watch *\n$/)
  })

  test('still resolves helmreleases to those of Flux', async () => {
    const out = await kubectl(['get', 'helmreleases', '-A', '-o', 'json'])
    expect(JSON.parse(out)).toMatchObject({ kind: 'List', items: [] })
    expect(await kubectl(['explain', 'helmreleases'])).toContain('GROUP:      helm.toolkit.fluxcd.io')
    expect(
      await kubectl(['auth', 'can-i', 'create', `helmreleases.${GROUP}/x`, '--subresource=sync']),
    ).toContain('yes')
  })

  test.each([
    [['credentials'], ['KIND:       Credential', 'metadata\t<ObjectMeta>', 'never the password']],
    [
      ['credentials.status.history', `--api-version=${GROUP}/v1alpha1`],
      ['FIELD: history <[]HistoryEntry>', 'operation\t<string>', 'Create, Migrate, Mint or Revoke'],
    ],
    [
      ['credentials.spec.application', '--output=plaintext-openapiv2'],
      ['apiGroup\t<string>', 'such as Postgres'],
    ],
    [
      ['credentials', '--recursive'],
      ['impersonator\t<string>', 'labels\t<map[string]string>'],
    ],
  ])('explains %j', async (args, lines) => {
    const out = await kubectl(['explain', ...args])
    for (const line of lines) expect(out).toContain(line)
    expect(out).not.toContain('<no description>')
    expect(out).not.toContain('<empty>')
  })

  test('can still delete a namespace', async () => {
    await kubectl(['create', 'namespace', 'short-lived'])
    await kubectl(['-n', 'short-lived', 'create', 'configmap', 'x'])
    await kubectl(['delete', 'namespace', 'short-lived', '--timeout=60s'])
    expect((await ask('/api/v1/namespaces/short-lived')).status).toBe(404)
  })
})
