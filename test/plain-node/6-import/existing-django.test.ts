/** docs/databases/importing-an-existing-database.md: a running Django goes from a hand-made password to a rotated one. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { get, kubectl, retry } from '../../support/node/cluster.ts'
import { open } from '../../support/node/install.ts'
import { removeExamples } from '../../support/node/logins.ts'
import { codeOf } from '../../support/pages/code.ts'
import type { Followed } from '../../support/pages/follow.ts'
import { stepsIn } from '../../support/pages/import-steps.ts'
import { readText } from '../../support/pages/page.ts'
import { asSuperuser, psql, rejectedLogins, startPostgresql } from '../existing/postgresql.ts'
import { followSteps, paste, start } from '../existing/steps.ts'
import { request, underLoad, urlOf } from '../load.ts'
import { expectSample } from '../samples.ts'
import { withOperator } from '../states.ts'

const GUIDE = 'docs/databases/importing-an-existing-database.md'
const ROTATE = 'mintonce rotate web-login -n shop --wait'
const OLD_URI = 'postgresql://app:django-by-hand@127.0.0.1/shop'

let guide: Followed
let site: string

const rejections = () => rejectedLogins('app', 'web-a', 'web-b')

async function startApplication(): Promise<void> {
  await startPostgresql()
  const printed = await asSuperuser(
    'postgres',
    "create role app login password 'django-by-hand'",
    'create database shop owner app',
    'alter role app set search_path = store',
    '\\connect shop',
    'create schema store authorization app',
  )
  expect(printed).toBe('')
  await start('django.yaml', 'shop', 'deployment/web')
  site = await urlOf('-n shop service web')
  // A Service leads to a pod a moment after the pod is ready.
  await retry(async () => expect(await request(site)).toEqual({ status: 200, body: 'app' }))
}

beforeAll(async () => {
  await removeExamples()
  await Promise.all([withOperator(), startApplication()])
  guide = await open(GUIDE)
})
afterAll(async () => {
  await removeExamples()
  await guide?.remove()
})

test('no request fails during the import, its printed steps and a rotation', {
  timeout: 900_000,
}, async () => {
  const answers = await underLoad(site, async () => {
    const printed = await guide.run('#existing-import')
    expectSample(printed, '#existing-output')
    expect(await readFile(join(guide.folder, 'shop/accountset.yaml'), 'utf8')).toBe(
      codeOf('#existing-accountset'),
    )
    const steps = stepsIn(printed)

    expectSample(await followSteps(guide.folder, steps.slice(0, -1)), '#existing-verify')
    expect(await psql(OLD_URI, 'select user')).toBe('app')
    expectSample(await followSteps(guide.folder, steps.slice(-1)), '#existing-finish')

    expect(await readText(GUIDE)).toContain(ROTATE)
    await paste(guide.folder, ROTATE)
  })
  expect(answers.filter(({ status }) => status !== 200)).toEqual([])
  expect([...new Set(answers.map(({ body }) => body))]).toEqual(['app', 'web-a', 'web-b'])
  expect(await rejections()).toEqual([])
})

test('the old password is revoked, and the server logs a rejected login', async () => {
  expect(await psql(OLD_URI, 'select user')).toContain('FATAL')
  await retry(async () => expect(await rejections()).not.toEqual([]))
})

test('the new users have found the old tables, and have migrated no second set', async () => {
  expect(await kubectl('-n shop logs deployment/web -c migrate')).toContain('No migrations to apply')
  const tables =
    "select schemaname, tableowner, count(*) from pg_tables where tableowner <> 'postgres' group by 1, 2"
  expect(await asSuperuser('shop', tables)).toBe('store|app|10')
  expect(await asSuperuser('shop', 'select distinct author from store.notes_note order by 1')).toBe(
    'app\nweb-a\nweb-b',
  )
})

test('a second import and the status name only the administrator', async () => {
  const printed = await guide.run('#existing-import')
  expect(printed).toContain('Still unmanaged\n  - No AccountSet manages postgres.\n\n')
  expect(printed).toContain('The AccountSet db/shop exists, so no file was written.')
  const { status } = await get('-n db accountset shop')
  expect(status.otherUsers).toEqual({ count: 1, names: ['postgres'] })
  // The test with Flux runs that block.
  expect(guide.left('existing')).toEqual(['#existing-flux-force'])
})
