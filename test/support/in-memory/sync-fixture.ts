import { vi } from 'vitest'
import { ok } from '../../../src/core/result.ts'
import { type SyncAllReport, syncAll } from '../../../src/platform/sync/sync-all.ts'
import { releaseOf } from '../../contract/tenant.ts'
import type { Anything } from '../kube.ts'
import type { Rule } from './faults.ts'
import { BY, EMPTY_REPORT, TENANT } from './sync-cluster.ts'
import {
  DEFINITION,
  encode,
  RELEASE,
  RELEASES,
  SECRETS,
  type SyncPlace,
  syncPlace,
  UNDECLARED_SINCE,
  users,
} from './sync-place.ts'

/** The sandbox of the running test. */
export let cluster: SyncPlace

export async function resetCluster(): Promise<void> {
  cluster = await syncPlace()
}

/** A table row: a title, and the set-up that it describes. */
export type Case = [title: string, arrange: () => unknown]

export const WEB = `${RELEASE}.web`
export const OLD = `${RELEASE}.old`
export const KIND = 'apps.cozystack.io/application.kind'
export const NAME = 'apps.cozystack.io/application.name'
export const NOW = '2026-10-02T09:14:07Z'
export const LONG_AGO = '2026-01-01T00:00:00Z'

/** Adds mintonce's prefix to each key. */
export const marks = (given: object) =>
  Object.fromEntries(Object.entries(given).map(([key, value]) => [`credentials.cozystack.io/${key}`, value]))

export const history = (operation: string) =>
  marks({ history: JSON.stringify([{ operation, at: LONG_AGO, by: BY }]) })

export const manyUsers = (count: number) => users(...Array.from({ length: count }, (_, index) => `u${index}`))

/** The seed of a create that was admitted but never stored. */
export const ABANDONED = {
  owner: null,
  annotation: 'gone',
  origin: 'NotIssued',
  annotations: history('Create'),
}
export const LEFTOVER = { owner: 'gone', annotation: 'gone', origin: 'NotIssued' }
export const RESTORED = { owner: null, annotation: null, annotations: marks({ adopt: 'true' }) }
export const MARKED = { annotations: { [UNDECLARED_SINCE]: LONG_AGO } }

export const setSpec = (change: object) => cluster.changeRelease(({ spec }) => Object.assign(spec, change))
export const setLabel = (key: string, value: string) =>
  cluster.changeRelease(({ metadata }) => Object.assign(metadata.labels, { [key]: value }))
export const setSecretMeta = (account: string, change: object) =>
  cluster.changeSecret(account, ({ metadata }) => Object.assign(metadata, change))
export const setRules = (change: object) =>
  cluster.admin.change(DEFINITION, ({ spec }) => Object.assign(spec.credentials, change))
export const breakRules = () => setRules({ format: { name: 'md5' } })

export function setSchema(properties: object) {
  const openAPISchema = JSON.stringify({ type: 'object', properties })
  return cluster.admin.change(DEFINITION, ({ spec }) => Object.assign(spec.application, { openAPISchema }))
}

export async function duplicateDefinition() {
  await cluster.admin.create(DEFINITION.replace('/postgres', ''), {
    ...(await cluster.admin.get(DEFINITION)),
    metadata: { name: 'second' },
  })
}

/** Changes the release's spec, and reports that Flux has applied it. */
export async function land(spec: object) {
  await setSpec(spec)
  await cluster.deployed()
}

/** Creates another application with the user `web`. */
export async function addApplication(kind: string, name: string, namespace = TENANT) {
  if (namespace !== TENANT)
    await cluster.admin.create('/api/v1/namespaces', { metadata: { name: namespace } })
  await cluster.admin.create(RELEASES.replace(TENANT, namespace), releaseOf(kind, name, users('web')))
}

export const putLegacy = (data: object = { web: encode('hunter2') }, name = `${RELEASE}-credentials`) =>
  cluster.admin.create(SECRETS, { kind: 'Secret', metadata: { name }, data })

export const RELEASE_PATH = `${RELEASES}/${RELEASE}`
export const secretPath = (account: string) => `${SECRETS}/${RELEASE}.${account}.account`

/** Deletes an object while a finalizer holds it. */
export async function startDeleting(path: string) {
  await cluster.admin.change(path, ({ metadata }) =>
    Object.assign(metadata, { finalizers: ['example.org/x'] }),
  )
  await cluster.admin.remove(path)
}

/** Fails the calls whose method and path, as in `GET /api/v1/secrets`, match. */
export const failCalls = (pattern: RegExp, fault: Rule['fault'] = { answer: 500 }, times = Infinity) =>
  cluster.way.add({
    when: ({ method, path }) => pattern.test(`${method} ${path.split('?')[0]}`),
    fault,
    times,
  })

/** The last path segment of each read. */
export const reads = () =>
  cluster.way
    .calls()
    .flatMap(({ method, path }) => (method === 'GET' ? path.replace(/\?.*/, '').split('/').slice(-1) : []))

/** Lets somebody else act just before the next call of this kind. */
export function beforeNext(
  call: 'listSecrets' | 'getHelmRelease' | `${'create' | 'update' | 'delete'}Secret`,
  act: () => unknown,
) {
  const original: Anything = cluster.services.kube[call]
  vi.spyOn(cluster.services.kube, call).mockImplementationOnce(async (...args: unknown[]) => {
    await act()
    return original(...args)
  })
}

export const runSyncAll = () => syncAll(cluster.services, { by: BY })
export const reportOf = (report: Partial<SyncAllReport> = {}) => ok({ ...EMPTY_REPORT, ...report })
