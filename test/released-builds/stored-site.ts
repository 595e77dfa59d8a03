/** Restores one server's AccountSets of format 10 or later, with their users and the Logins in the namespace `shop`. */
import { expect } from 'vitest'
import type { DatabaseServer } from '../support/databases/server.ts'
import { collectionOf, loaderOf } from '../support/fixtures.ts'
import type { Admin, Anything } from '../support/kube.ts'
import { loadSets } from '../support/samples/stored-account-sets.ts'
import { createAdminSecret, type Operator } from './operator.ts'
import {
  observe,
  recordWrites,
  replacePort,
  replacePortInSecret,
  restoreDump,
  SOON,
  type StoredServer,
} from './stored-server.ts'

/** A server with its AccountSets, which have the port of this test's server. */
export interface StoredSite {
  readonly sets: readonly Anything[]
  /** The first of them. */
  readonly set: Anything
  readonly server: StoredServer
  /** The Logins that use its accounts. */
  readonly loginNames: readonly string[]
}

interface Samples {
  readonly stored: Parameters<typeof loadSets>[1] & { readonly port: number }
  readonly dump: string
  /** Those of other AccountSets are skipped. */
  readonly logins: readonly { readonly login: Anything; readonly loginSecret: Anything }[]
}

export const urlOf = (object: Anything): string => `${collectionOf(object)}/${object.metadata.name}`

export async function restoreSite(
  admin: Admin,
  server: DatabaseServer,
  { stored, dump, logins }: Samples,
): Promise<StoredSite> {
  await restoreDump(server, dump)
  const { port } = server.endpoint
  const withPort = (value: object) => JSON.parse(replacePort(JSON.stringify(value), stored.port, port))

  const sets = await loadSets(admin, withPort(stored))
  for (const each of sets) await createAdminSecret(admin, each, server)
  const [set] = sets

  const load = loaderOf(admin)
  const own = logins.filter(({ login }) =>
    login.spec.credentials.names[0].startsWith(`${set.metadata.name}.`),
  )
  for (const { login, loginSecret } of own) {
    await load(login)
    await load(replacePortInSecret(withPort(loginSecret), stored.port, port))
  }
  return { sets, set, server: await observe(server), loginNames: own.map(({ login }) => login.metadata.name) }
}

export const findSiteOf = (sites: readonly StoredSite[], loginName: string): StoredSite =>
  sites.find(({ loginNames }) => loginNames.includes(loginName)) ??
  expect.unreachable(`no site has ${loginName}`)

/** A new generation proves that the running controller has written the status. */
export async function changeRotation(admin: Admin, login: Anything, rotation: object): Promise<void> {
  await admin.change(urlOf(login), ({ spec }) => {
    spec.rotation = { ...spec.rotation, ...rotation }
  })
}

/** Waits until a condition of the Login has this reason for its current spec. */
export async function expectReason(
  admin: Admin,
  login: Anything,
  type: string,
  reason: string,
): Promise<void> {
  async function readReason() {
    const { metadata, status } = await admin.get(urlOf(login))
    if (status.observedGeneration !== metadata.generation) return undefined
    return status.conditions.find((each: Anything) => each.type === type)?.reason
  }
  await expect.poll(readReason, { ...SOON, message: `${type} of ${login.metadata.name}` }).toBe(reason)
}

/** Expects that the CRDs of the cluster have kept every field of these AccountSets and Logins. */
export async function expectFieldsKept(admin: Admin, objects: readonly Anything[]): Promise<void> {
  for (const object of objects) {
    const { spec, status } = await admin.get(urlOf(object))
    expect(spec).toEqual(object.spec)
    expect(status).toEqual({ ...object.status, observedGeneration: 1, conditions: expect.any(Array) })
  }
}

/** Starts the operator of a release beside today's, and expects that neither writes to a server or a Secret. */
export async function expectQuietSideBySide(
  sites: readonly StoredSite[],
  today: Operator,
  startReleased: () => Promise<Operator>,
): Promise<void> {
  const writes = await recordWrites(sites, async () => {
    const released = await startReleased()
    await Promise.all([today.passes(), released.passes()])
    expect(await released.stop('SIGTERM')).toBe(0)
    const calls = [...today.writes(), ...released.writes()]
    expect(calls.filter((call) => call.includes('/secrets'))).toEqual([])
  })
  expect(writes).toEqual([])
}
