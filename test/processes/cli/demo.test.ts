import { beforeAll, describe, expect, test } from 'vitest'
import { openSandboxFor } from '../../../cli/demo/demo.ts'
import { platformStory } from '../../../cli/demo/platform-story.ts'
import { type Story, tell } from '../../../cli/demo/story.ts'
import { teamStory } from '../../../cli/demo/team-story.ts'
import { servicesFor } from '../../../cli/shared/command-services.ts'
import { createApp } from '../../../src/app.ts'
import type { Fetch } from '../../../src/core/deps.ts'
import { sendOver } from '../../../src/k8s/send.ts'
import { type Ended, runCommand } from '../../support/processes/cli.ts'

/** Changes a response. It also gets the first password and the first stored value after the definition step. */
type Fault = (body: string, first: readonly string[]) => string

const storing = (body: string, value = '') => body.replace(/"password":"[^"]*"/, `"password":"${value}"`)

test.each<[string, RegExp, Fault]>([
  ['An ApplicationDefinition', /web\/mint$/, (body) => storing(body, 'another')],
  ['An ApplicationDefinition', /web.account$/, () => '{}'],
  ['An administrator', /analysts$/, (body) => body.replace('NotIssued', 'Minted')],
  ['Jane is in', /\/mint\b/, (body) => body.replaceAll('FieldValueRequired', 'FieldValueInvalid')],
  ['Jane is in', /analysts\/mint\b/, (body) => storing(body, 'short')],
  ['Mallory', /\/mint\b/, (body) => body.replaceAll('mallory', 'somebody')],
  ['The cluster stores', /jane.*account$/, (body, [password = '']) => storing(body, btoa(password))],
  ['Li is in', /\/mint\b/, (body) => body.replace('"li_', '"jane_')],
  ['An auditor', /credentials$/, (body) => body.replace('INC-2041', '')],
  ['An auditor', /credentials$/, (body, [password]) => body.replace('{', `{"a":"${password}",`)],
  ['Jane is done', /revoke$/, (body) => body.replace('"username"', '"password":"x","username"')],
  ['Jane is done', /jane.*account$/, (body, [, stored]) => storing(body, stored)],
  ['Jane is done', /li-.*account$/, () => '{}'],
])('in the demo, the step "%s" fails on a wrong response to %s', (...row) => expectFailure(teamStory, ...row))

test.each<[string, RegExp, Fault]>([
  ['A Secret declares', /web$/, (body) => body.replace('NotIssued', 'Minted')],
  ['Jane, an admin', /mint$/, (body) => storing(body, 'short')],
  ['Jane, an admin', /mint$/, () => '<html>'],
  ['Jane, an admin', /mint$/, () => expect.unreachable('no connection')],
  ['She reads the credential: who', /web$/, (body, [password]) => body.replace('{', `{"a":"${password}",`)],
  ['What the cluster holds,', /account$/, (body, [password = '']) => storing(body, btoa(password))],
  ['What the cluster holds,', /account$/, (body) => storing(body, btoa('SCRAM-SHA-256$1:a$b:c'))],
  ['What the cluster holds,', /account$/, () => '{}'],
  ['A pipeline', /mint$/, (body, [password]) => storing(body, password)],
  ['Jane mints once more', /mint$/, (body) => body.replaceAll('system:serviceaccount', 'nobody')],
  ['Victor may', /mint$/, (body) => body.replaceAll('victor', 'somebody')],
  ['Jane revokes', /revoke$/, (body) => body.replace('"username"', '"password":"x","username"')],
  ['What the cluster holds now', /account$/, (body, [, stored]) => storing(body, stored)],
  ['On a platform', /helmreleases$/, () => ''],
  ['She asks for a sync', /sync$/, (body) => body.replace('"message":"1"', '"message":"0"')],
  ['She reads the credential: it is there', /ledger.web$/, (body) => body.replace('NotIssued', 'Minted')],
  ['She mints its password', /ledger.web\/mint$/, (body) => storing(body, 'another')],
])('with --platform, the step "%s" fails on a wrong response to %s', (...row) =>
  expectFailure(platformStory, ...row),
)

async function expectFailure(story: Story, title: string, url: RegExp, fault: Fault) {
  const { config, admin, kube } = await openSandboxFor(
    story,
    new URL('../../../deploy/base/rbac/', import.meta.url),
  )
  const app = createApp(servicesFor(config, sendOver(kube)))
  const seen: string[] = []
  const faulty = (fetch: Fetch) => async (request: Request) => {
    const response = await fetch(request)
    const body = await response.text()
    if (!request.url.includes('postgres-orders')) seen.push(...(body.match(/(?<="password":")[^"]+/) ?? []))
    const changed = url.test(new URL(request.url).pathname) ? fault(body, seen) : body
    return new Response(changed, { status: changed ? response.status : 500 })
  }
  const lines: string[] = []
  const fetch = faulty(async (request) => app.request(request))
  const print = (text: string) => lines.push(text)
  expect(await tell(story, { baseUrl: 'http://mintonce.test', fetch, admin: faulty(admin), print })).toBe(
    false,
  )
  expect(lines.at(-1)).toContain(`These steps failed:\n  - ${title}`)
}

/** Hides the installed servers. Emptying the PATH would leave those of Debian and Homebrew. */
const HIDE_POSTGRESQL = `
  import fs from 'node:fs'
  import { syncBuiltinESMExports } from 'node:module'
  const { existsSync } = fs
  fs.existsSync = (path) => !String(path).endsWith('/initdb') && existsSync(path)
  syncBuiltinESMExports()`
const WITHOUT_POSTGRESQL = {
  NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(HIDE_POSTGRESQL)}`,
}

test('without PostgreSQL, dev --database fails and explains what to install', async () => {
  expect(await runCommand(['dev', '--database'], { env: { ...WITHOUT_POSTGRESQL, PORT: '0' } })).toEqual({
    code: 1,
    stdout: '',
    stderr: expect.stringMatching(/^mintonce: PostgreSQL was not found.*apt install postgresql.*\n$/),
  })
})

test('without PostgreSQL, the demo explains what to install, passes and shows each password once', async () => {
  const { code, stdout, stderr } = await runCommand(['demo'], {
    env: { ...WITHOUT_POSTGRESQL, MINTONCE_API_GROUP: 'not-even-a-group' },
  })
  expect([code, stderr, stdout.trim().split('\n').at(-1)]).toEqual([0, '', 'All steps passed.'])
  expect(stdout).toMatch(/^PostgreSQL was not found.*apt install postgresql/)
  const passwords = stdout.match(/(?<=password: |"password": ?")\w{32}/g) ?? []
  expect(passwords.map((password) => stdout.split(password).length - 1)).toEqual([1, 1, 1])
  expect(stdout.match(/(?<=\$ curl [^$]*)\/mint\S*\n\n +HTTP\/1\.1 201 Created/g)).toHaveLength(2)
  expect(stdout).toMatch(/postgres-orders\.web\.account:\n +SCRAM-SHA-256\$/)
  expect(stdout, 'a second API group').not.toContain('credentials.cozystack.io')
})

describe('mintonce demo --platform', () => {
  let run: Ended
  beforeAll(async () => {
    run = await runCommand(['demo', '--platform'])
  })

  test('shows each password once', () => {
    const passwords = run.stdout.match(/(?<="password": ?")\w{32}/g) ?? []
    expect(passwords.map((password) => run.stdout.split(password).length - 1)).toEqual([1, 1, 1])
  })

  test('passes', () => {
    expect({ code: run.code, stderr: run.stderr }).toEqual({ code: 0, stderr: '' })
    expect(run.stdout.trim().split('\n').at(-1)).toBe('All steps passed.')
  })

  test('shows the curl command and response for reading, minting, a conflict, a denial, revoking and syncing', () => {
    const calls = [...run.stdout.matchAll(/\$ curl [\s\S]*?tenant-acme(\/[^\s']*)'?\n\n +HTTP\/1\.1 (.*)/g)]
    expect(calls.map(([, path, status]) => `${path} ${status}`)).toEqual([
      '/credentials/orders.web 200 OK',
      '/credentials/orders.web/mint?fieldValidation=Strict 201 Created',
      '/credentials/orders.web 200 OK',
      '/credentials/orders.web/mint?fieldValidation=Strict 201 Created',
      '/credentials/orders.web/mint?fieldValidation=Strict 409 Conflict',
      '/credentials/orders.web/mint?fieldValidation=Strict 403 Forbidden',
      '/credentials/orders.web/revoke?fieldValidation=Strict 201 Created',
      '/helmreleases/postgres-ledger/sync 200 OK',
      '/credentials/postgres-ledger.web 200 OK',
      '/credentials/postgres-ledger.web/mint?fieldValidation=Strict 201 Created',
    ])
  })
})

test('an unknown command exits with 2, and points to the help', async () => {
  expect(await runCommand(['dmeo'])).toEqual({
    code: 2,
    stdout: '',
    stderr: "mintonce: unknown command 'dmeo'\n(Did you mean demo?)\nSee 'mintonce --help'.\n",
  })
})
