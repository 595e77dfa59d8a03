import { beforeEach, expect, test } from 'vitest'
import { type Anything, decode } from '../contract/kube.ts'
import { fixture, loaderOf } from '../helpers/format-1.ts'
import { users } from '../helpers/sync-place.ts'
import { TENANT } from './hook-place.ts'
import { type JobPlace, jobPlace, mysqlHash, takes } from './job-place.ts'
import { EVENTS, engineOf, pending, SHOP } from './rotate-place.ts'

const conversion = fixture('conversion')
const migrated: readonly Anything[] = fixture('account-secrets').items.filter(
  ({ origin }: Anything) => origin === 'Migrated',
)

let place: JobPlace
let load: ReturnType<typeof loaderOf>

/** The cluster after the hook of 0.1.0, with the charts switched. */
beforeEach(async () => {
  place = await jobPlace()
  const uids = new Map<string, string>()
  load = loaderOf(place.admin, uids)
  const platform: Anything = {
    [SHOP]: { root: 'root-of-old' },
    [EVENTS]: { backup: 'backup-of-old' },
    'postgres-app': { app: 'app-of-old', postgres: 'pg-of-old' },
  }
  for (const [key, entry] of Object.entries<string>(conversion.afterHook.data)) {
    const { uid, kind } = JSON.parse(entry)
    const release = key.slice(TENANT.length + 1)
    const own = migrated.filter(({ credential }) => credential.startsWith(`${release}.`))
    const passwords = Object.fromEntries(
      own.map(({ object, password }) => [decode(object.data.username), password]),
    )
    const more =
      own.length > 0
        ? { values: users(...Object.keys(passwords)) }
        : { values: users('web'), before: false as const }
    const { metadata } = await place.order(
      release.slice(kind.length + 1),
      { ...passwords, ...platform[release] },
      { kind, ...more },
    )
    uids.set(uid, metadata.uid)
  }
  for (const { object } of migrated) await load(object)
  await place.flux()
  await place.switchCharts()
  await place.flux()
})

test.each([
  ['afterHook', 1],
  ['afterJob', 0],
  ['afterSecondJob', 0],
])('the job continues from the record %s', async (name, rotations) => {
  await load(conversion[name])
  if (name !== 'afterHook') for (const each of conversion.credentialsSecretsAfterJob) await load(each)
  await place.job()
  const outline = ({ done, skipped, notRotated, chartVersion }: Anything) => [
    Boolean(done),
    skipped?.[0].cause,
    notRotated,
    chartVersion,
  ]
  const record = await place.before.record()
  for (const [key, entry] of Object.entries<string>(conversion.afterSecondJob.data)) {
    expect(outline(record[key]), key).toEqual(outline(JSON.parse(entry)))
  }
  expect([SHOP, EVENTS].map((each) => engineOf(place, each).changes)).toEqual([rotations, rotations])
  for (const { object } of migrated)
    expect((await place.secret(object.metadata.name)).data).toEqual(object.data)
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
  // MariaDB gets the password before the Secret does.
  if (name === SHOP && count === 3) engineOf(place, name).password = { sha1: mysqlHash(password) }
  await place.job()
  expect(takes(engineOf(place, name), password)).toBe(true)
  expect(await place.data(`${name}-credentials`)).toEqual({ [key]: password })
  const { metadata, spec } = await place.release(name)
  expect([spec.suspend, await pending(place, metadata.uid)]).toEqual([undefined, undefined])
})
