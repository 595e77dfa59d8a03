import { beforeEach, expect, test } from 'vitest'
import { fixture, loaderOf } from '../../../support/fixtures.ts'
import {
  Cluster,
  EVENTS,
  type InstallOptions,
  SHOP,
  TENANT,
} from '../../../support/in-memory/conversion-cluster.ts'
import { nativeHash } from '../../../support/in-memory/fake-mariadb.ts'
import { type Anything, decode } from '../../../support/kube.ts'
import { wiringOf } from '../../../support/samples/wiring.ts'

let cluster: Cluster
beforeEach(() => {
  cluster = new Cluster()
})

const conversion = fixture('conversion')
const migrated: readonly Anything[] = fixture('account-secrets').items.filter(
  ({ origin }: Anything) => origin === 'Migrated',
)

let load: ReturnType<typeof loaderOf>

/** The cluster after the hook of 0.1.0, with the charts switched. */
beforeEach(async () => {
  const uids = new Map<string, string>()
  load = loaderOf(cluster.admin, uids)
  const platform: Anything = {
    [SHOP]: { root: 'root-of-old' },
    [EVENTS]: { backup: 'backup-of-old' },
    'postgres-app': { app: 'app-of-old', postgres: 'pg-of-old' },
  }
  for (const [key, entry] of Object.entries<string>(conversion.afterHook.data)) {
    const { uid } = JSON.parse(entry)
    const release = key.slice(TENANT.length + 1)
    const own = migrated.filter(({ credential }) => credential.startsWith(`${release}.`))
    const passwords = Object.fromEntries(
      own.map(({ object, password }) => [decode(object.data.username), password]),
    )
    const users = Object.fromEntries(Object.keys(passwords).map((username) => [username, {}]))
    const options: InstallOptions =
      own.length > 0 ? { values: { users } } : { values: { users: { web: {} } }, legacy: false }
    const { metadata } = await cluster.install(release, { ...passwords, ...platform[release] }, options)
    uids.set(uid, metadata.uid)
  }
  for (const { object } of migrated) await load(object)
  await cluster.switchCharts()
})

test.each([
  ['afterHook', 1],
  ['afterJob', 0],
  ['afterSecondJob', 0],
])('the job continues from the record %s', async (name, rotations) => {
  await load(conversion[name])
  if (name !== 'afterHook') for (const each of conversion.credentialsSecretsAfterJob) await load(each)
  await cluster.job()
  const outline = ({ done, skipped, notRotated, chartVersion }: Anything) => [
    Boolean(done),
    skipped?.[0].cause,
    notRotated,
    chartVersion,
  ]
  const record = await cluster.record()
  for (const [key, entry] of Object.entries<string>(conversion.afterSecondJob.data)) {
    expect(outline(record[key]), key).toEqual(outline(JSON.parse(entry)))
  }
  expect([SHOP, EVENTS].map((each) => cluster.engines[each]?.changes)).toEqual([rotations, rotations])
  for (const { object } of migrated)
    expect((await cluster.secret(object.metadata.name)).data).toEqual(object.data)
})

test.each([
  [SHOP, 2],
  [SHOP, 3],
  [EVENTS, 2],
  [EVENTS, 3],
  [EVENTS, 4],
])('the rotation of %s, interrupted after %i writes, ends with the pending password', async (name, count) => {
  const written = conversion.during
    .map(({ object }: Anything) => object)
    .filter(({ metadata }: Anything) => JSON.stringify(metadata).includes(name))
  const [{ key, password }] = JSON.parse(decode(written[1].data.rotation)).accounts
  for (const each of [conversion.afterHook, ...written.slice(0, count)]) await load(each)
  // The fixture's release never went through admission.
  if (name === EVENTS) await cluster.patchRelease(name, { spec: { valuesFrom: wiringOf(name, ['etl']) } })
  // MariaDB gets the password before the Secret does.
  if (name === SHOP && count === 3) cluster.engines[name] = { hash: nativeHash(password), changes: 1 }
  await cluster.job()
  expect(await cluster.legacy(name)).toEqual({ [key]: password })
  await cluster.expectRotatedOnce(name)
})
