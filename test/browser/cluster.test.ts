/** The page on a real API server, with the operator and PostgreSQL: through `mintonce ui`, and behind oauth2-proxy. */

import { once } from 'node:events'
import { chmod, mkdir, readFile, writeFile } from 'node:fs/promises'
import { createServer, get, type RequestListener } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import { type AddressInfo, connect } from 'node:net'
import { join } from 'node:path'
import pg from 'pg'
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { nameBlock, toBlockConfigMap } from '../../src/credentials/team/block.ts'
import { launchChromium } from '../support/browser/chromium.ts'
import { listedNames, PATIENCE_MS, startVisit, type Visit } from '../support/browser/visit.ts'
import {
  type AccountSetPlace,
  setsIn,
  startAccountSetPlace,
} from '../support/control-plane/account-set-place.ts'
import { GROUP } from '../support/control-plane/aggregated.ts'
import { build, objectsIn } from '../support/control-plane/shipped.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import { type DatabaseServer, runOnce } from '../support/databases/server.ts'
import { eventually } from '../support/eventually.ts'
import { codeOf } from '../support/pages/code.ts'
import { readObjects, readText } from '../support/pages/page.ts'
import { type Running, startProgram } from '../support/processes/program.ts'
import { sized } from '../support/soak.ts'
import { builtFile } from '../support/tools/own-build.ts'
import { type Issuer, startIssuer, startLoginProxy } from './login-proxy.ts'

const SOON = { timeout: PATIENCE_MS, interval: 100 }
const CLI = [process.execPath, await builtFile('cli.js')] as const
const ACCOUNTS = `/apis/${GROUP}/v1alpha1/namespaces/db/credentials`

let place: AccountSetPlace
let postgres: DatabaseServer
let issuer: Issuer
let browser: Browser
const programs: Running[] = []

beforeAll(async () => {
  place = await startAccountSetPlace(async ({ plane }) => {
    issuer = await startIssuer(plane)
    return issuer.functionSettings
  })
  postgres = await startPostgresql('debian')
  await place.createNamespace('db', postgres.endpoint)
  const accounts = [
    { name: 'jane', role: 'app', maxTTL: '8h' },
    { name: 'omar', role: 'app' },
  ]
  await place.createSet('db', 'orders', accounts)
  const teams = [{ name: 'analysts', access: 'read', maxTTL: '8h', requireReason: true }]
  const patch = [
    'patch',
    'accountset/orders',
    '-n',
    'db',
    '--type=merge',
    '-p',
    JSON.stringify({ spec: { teams } }),
  ]
  expect(await place.plane.kubectl(patch)).toMatchObject({ code: 0 })
  programs.push(
    await startProgram([...CLI, 'operator', `--kubeconfig=${place.kubeconfig}`], {
      ready: /"event":"started"/,
    }),
  )
  browser = await launchChromium()
  const countAccounts = async () => Object(await place.mintonce.list('db')).value?.items.length
  await eventually('both accounts and the team exist', async () => (await countAccounts()) === 3)
})
afterAll(async () => {
  await Promise.all([browser?.close(), ...programs.map((program) => program.stop())])
  issuer?.stop()
  await Promise.all([place?.stop(), postgres?.stop()])
})

const historyOf = async (name: string) =>
  Object(await place.mintonce.get({ namespace: 'db', name })).value.status.history

/** The URI tells the client to verify the server, and the dialog offers the CA as a file. */
async function logIn(uri: string): Promise<unknown> {
  const caFile = join(place.plane.folder, 'database-ca.crt')
  await writeFile(caFile, String(postgres.endpoint.tls.ca))
  const client = new pg.Client({ connectionString: `${uri}&sslrootcert=${caFile}` })
  try {
    await client.connect()
    return (await client.query('SELECT session_user')).rows[0].session_user
  } finally {
    await client.end()
  }
}

async function expectNoTrace(password: string, visit: Visit): Promise<void> {
  expect(password).toMatch(/^\w{32}$/)
  const logs = [place.entry, ...programs].map((program) => program.output())
  const stored = [await place.plane.auditLog(), (await place.plane.etcdDump()).toString()]
  for (const text of [await visit.traces(), ...logs, ...stored]) expect(text).not.toContain(password)
}

/** A page on another port of the same host, to which even a cookie with SameSite goes. Returns the statuses that it got. */
async function attackFromAnotherOrigin(
  { page }: Visit,
  targets: readonly string[],
): Promise<readonly number[]> {
  const answer: RequestListener = (_, response) =>
    response.writeHead(200, { 'Content-Type': 'text/html' }).end('<p>other</p>')
  // The scheme is part of a site.
  const scheme = new URL(targets[0] ?? '').protocol
  const tls = { cert: await readFile(issuer.pair.certFile), key: await readFile(issuer.pair.keyFile) }
  const server = scheme === 'https:' ? createTlsServer(tls, answer) : createServer(answer)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close().closeAllConnections())
  const origin = `${scheme}//127.0.0.1:${(server.address() as AddressInfo).port}`
  const statuses: number[] = []
  for (const target of targets) {
    await page.goto(`${origin}/`)
    await page.evaluate(
      `fetch('${target}', { method: 'POST', mode: 'no-cors', credentials: 'include' }).catch(() => {})`,
    )
    await page.setContent(`<form method="post" action="${target}"><button>Go</button></form>`)
    const [response] = await Promise.all([
      page.waitForResponse((each) => each.request().isNavigationRequest()),
      page.click('button'),
    ])
    statuses.push(response.status())
    await page.waitForURL(target)
  }
  return statuses
}

describe('mintonce ui', () => {
  let ui: Running
  let address: URL
  const opened = () => readFile(join(place.plane.folder, 'opened'), 'utf8').catch(() => '')

  beforeAll(async () => {
    const bin = join(place.plane.folder, 'bin')
    await mkdir(bin)
    await writeFile(join(bin, 'xdg-open'), `#!/bin/sh\nprintf %s "$1" > '${place.plane.folder}/opened'\n`)
    await chmod(join(bin, 'xdg-open'), 0o755)
    const [, ...args] = (await codeOf('#page-on-cluster')).trim().split(' ')
    ui = await startProgram([...CLI, ...args, `--kubeconfig=${place.plane.kubeconfig}`], {
      ready: /(http:\S+)\n.*Ctrl-C/s,
      env: { PATH: `${bin}:${process.env.PATH}` },
    })
    programs.push(ui)
    address = new URL(ui.found[1] ?? '')
  })

  test('a person finds an account, mints, logs in with the URI, revokes, and can no longer log in', async () => {
    const visit = await startVisit(browser)
    const { page, button, sees } = visit
    await expect.poll(opened, SOON).not.toBe('')
    await page.goto(await opened())
    await page.getByLabel('Search accounts').fill('jan')
    await expect.poll(() => listedNames(page), SOON).toEqual(['orders.jane'])
    await page.getByRole('link', { name: 'orders.jane' }).click()
    await button('Mint…').click()
    await page.getByLabel('TTL').selectOption('1 hour')
    await button('Mint').click()

    const uri = await visit.copy('URI')
    await visit.dialog.locator('.mark.good', { hasText: 'The password works' }).waitFor()
    expect(await logIn(uri)).toBe('jane')
    const [{ at, expiresAt, by }] = await historyOf('orders.jane')
    expect({ by, lifetime: Date.parse(expiresAt) - Date.parse(at) }).toEqual({
      by: 'admin',
      lifetime: 3_600_000,
    })

    await button('Done').click()
    await sees('Works')
    await button('Revoke…').click()
    await page.getByLabel('Reason (optional)').fill('Done for today')
    await button('Revoke').click()
    await sees('The old password is rejected')
    await sees('Reason: Done for today')
    await expect(logIn(uri)).rejects.toThrow(/"jane"/)
    await expectNoTrace(new URL(uri).password, visit)
  })

  test('a revocation that nothing applies is shown as such, until the AccountSet is back', async () => {
    const createSet = () => place.createSet('restored', 'orders', [{ name: 'report', role: 'app' }])
    await place.createNamespace('restored', postgres.endpoint)
    await createSet()
    const account = { namespace: 'restored', name: 'orders.report' }
    await eventually('the account exists', async () => (await place.mintonce.get(account)).ok)
    const { username, password } = Object(await place.mintonce.mint(account)).value.status
    const logsIn = () =>
      postgres
        .connect(username, password)
        .then(runOnce)
        .then(
          () => true,
          () => false,
        )
    await eventually('the password works', logsIn)
    await place.admin.remove(`${setsIn('restored')}/orders`)

    const { page, button, dialog } = await startVisit(browser)
    await page.goto(`${address.href}?namespace=restored&account=orders.report`)
    await button('Revoke…').click()
    await button('Revoke').click()
    await dialog
      .getByRole('heading', { name: 'The revocation of orders.report has not taken effect' })
      .waitFor()
    await dialog.locator('.mark.bad', { hasText: 'assume that the old password still works' }).waitFor()
    await dialog.getByRole('status').getByText('AccountSet restored/orders does not exist').waitFor()
    expect(await logsIn()).toBe(true)

    await createSet()
    await dialog.locator('.mark.good', { hasText: 'The old password is rejected' }).waitFor()
    await dialog.getByRole('heading', { name: 'Revoked the password for orders.report' }).waitFor()
    expect(await logsIn()).toBe(false)
    expect(await dialog.textContent()).not.toContain('still work')
  })

  test('shows that a member is blocked, and that their access has ended once the AccountSet is deleted', async () => {
    const team = { namespace: 'leavers', name: 'orders.leavers' }
    await place.createNamespace('leavers', postgres.endpoint)
    await place.createSet('leavers', 'orders', [{ name: 'stays', role: 'app' }])
    const teams = [{ name: 'leavers', access: 'read', maxTTL: '8h' }]
    const kubectl = (...args: string[]) => place.plane.kubectl([...args, '-n', 'leavers'])
    const patch = JSON.stringify({ spec: { teams } })
    expect(await kubectl('patch', 'accountset/orders', '--type=merge', '-p', patch)).toMatchObject({
      code: 0,
    })
    await eventually('the team exists', async () => (await place.mintonce.get(team)).ok)

    const { page, button, sees, copy } = await startVisit(browser)
    await page.goto(`${address.href}?namespace=leavers&account=${team.name}`)
    await button('Mint my password…').click()
    await button('Mint').click()
    const uri = await copy('URI')
    await sees('The password works')
    await button('Done').click()

    await place.plane.apply([toBlockConfigMap('leavers', { person: 'admin' })])
    await sees('1 of 1 person has access. 1 is blocked from minting.')
    await page.getByRole('row', { name: 'admin Blocked' }).getByRole('link').click()
    await sees(`kubectl delete configmap ${nameBlock('admin')} -n leavers`)
    expect(await kubectl('delete', 'configmap', nameBlock('admin'))).toMatchObject({ code: 0 })
    await page.getByText('is blocked').waitFor({ state: 'detached' })

    await place.admin.remove(`${setsIn('leavers')}/orders`)
    await page.locator('.mark', { hasText: 'Locked' }).waitFor()
    await expect(logIn(uri)).rejects.toThrow(new URL(uri).username)
    await page.getByRole('link', { name: team.name, exact: true }).click()
    await sees('0 of 1 person has access')
    await sees('Access to this team ended when its AccountSet was deleted')
    expect(await page.locator('.good').or(button('Mint my password…')).count()).toBe(0)
  })

  test("passes a single-use URL on the browser's command line", async () => {
    expect(await opened()).not.toContain(address.pathname.split('/')[1])
    expect((await fetch(await opened(), { redirect: 'manual' })).status).toBe(403)
  })

  test('shows AccountSets, and reports that the cluster has no Logins', async () => {
    const { page, sees } = await startVisit(browser)
    await page.goto(address.href)
    await page.getByRole('link', { name: 'AccountSets' }).click()
    await page.getByRole('link', { name: 'orders', exact: true }).click()
    await page.getByRole('link', { name: 'orders.omar' }).waitFor()
    await page.getByRole('link', { name: 'orders.analysts' }).waitFor()
    await page.getByRole('link', { name: 'Logins' }).click()
    await sees('This resource type is not available in the cluster')
  })

  test('another origin cannot use it, even if it knows the secret', async () => {
    const withSecret = new URL(`..${ACCOUNTS}/orders.omar/mint`, address).href
    const targets = [`${address.origin}${ACCOUNTS}/orders.omar/mint`, withSecret]
    expect(await attackFromAnotherOrigin(await startVisit(browser), targets)).toEqual([403, 403])
    expect(await historyOf('orders.omar')).toEqual([])
  })

  test('a name that resolves to loopback cannot use it', async () => {
    const [response] = await once(
      get(address, { headers: { Host: `other.example.org:${address.port}` } }),
      'response',
    )
    expect(response.resume().statusCode).toBe(403)
  })

  test('exits on Ctrl-C', async () => {
    expect(await ui.stop('SIGINT')).toBe(130)
  })
})

describe('behind oauth2-proxy', () => {
  const link = (name = 'orders.jane') => `${issuer.proxyOrigin}/ui/?namespace=db&account=${name}`

  beforeAll(async () => {
    await place.plane.apply(await readText('examples/page/one-account.yaml'))
    programs.push(await startLoginProxy(place.plane, issuer, place.entry.port))
    const isListening = () =>
      once(connect(Number(new URL(issuer.proxyOrigin).port), '127.0.0.1').end(), 'connect').then(
        () => true,
        () => false,
      )
    await eventually('the proxy listens', isListening)
  })

  async function signIn({ page, button }: Visit, email = 'jane@example.org', url = link()): Promise<void> {
    await page.getByLabel('Email').fill(email)
    await button('Sign in').click()
    await page.waitForURL(url)
  }
  async function openLink(email = 'jane@example.org', url = link()): Promise<Visit> {
    const visit = await startVisit(browser, { ignoreHTTPSErrors: true })
    await visit.page.goto(url)
    await signIn(visit, email, url)
    return visit
  }

  test('a person whose Role names one account follows its link, signs in, mints, and sees no other', async () => {
    const visit = await openLink()
    const { page, button, sees } = visit
    expect(await visit.copy('link')).toBe(link())
    await button('Mint…').click()
    await button('Mint').click()
    const uri = await visit.copy('URI')
    await sees('The password works')
    expect(await logIn(uri)).toBe('jane')
    expect((await historyOf('orders.jane'))[0]).toMatchObject({ operation: 'Mint', by: 'jane@example.org' })
    await expectNoTrace(new URL(uri).password, visit)

    await page.goto(`${issuer.proxyOrigin}/?namespace=db`)
    await sees('permission to view accounts in namespace db')
    expect(await page.content()).not.toContain('omar')
    await page.getByLabel('Account', { exact: true }).fill('orders.omar')
    await button('Open').click()
    await sees('permission to view the account orders.omar')
    expect(await button('Mint…').count()).toBe(0)
  })

  describe('a team', () => {
    const TEAM = 'orders.analysts'
    const LI = 'li@example.org'
    const ODD_NAME = `=1+1;<b>"o'neil"</b>@example.org`
    const ODD_REASON = '=HYPERLINK("x") <img src=x onerror="window.hit=1">'
    const ADMINISTRATOR = 'root@example.org'
    const uris = { li: '', odd: '' }

    beforeAll(async () => {
      issuer.groups.set(LI, ['analysts']).set(ODD_NAME, ['analysts']).set(ADMINISTRATOR, ['dba'])
      const [teamRole, binding] = await readObjects('examples/account-sets/team-rbac.yaml')
      await place.plane.apply([{ ...teamRole, rules: teamRole.rules.slice(0, 1) }, binding])
      for (const role of ['mintonce:view', 'mintonce:mint']) {
        const bind = ['create', 'rolebinding', role, '-n', 'db', `--clusterrole=${role}`, '--group=dba']
        expect(await place.plane.kubectl(bind)).toMatchObject({ code: 0 })
      }
    })

    /** In the open dialog. Returns the URI, once the password works. */
    async function mintWith(reason: string, { page, button, copy, sees }: Visit): Promise<string> {
      await page.getByLabel('Reason (required)').fill(reason)
      await button('Mint').click()
      const uri = await copy('URI')
      await sees('The password works')
      await button('Done').click()
      await sees(`Reason: ${reason}`)
      return uri
    }

    async function expectOnlyText({ page }: Visit): Promise<void> {
      expect(await page.locator('main img, main b').count()).toBe(0)
      expect(await page.evaluate('window.hit')).toBeUndefined()
    }

    test('a member without permission to list signs in, gives a reason, mints, and logs in as their own user', async () => {
      const visit = await openLink(LI, link(TEAM))
      const { page, button, sees, writes } = visit
      await sees('You can view only your own account')
      await button('Mint my password…').waitFor()
      expect(await page.getByRole('button').allTextContents()).toEqual(['Copy link', 'Mint my password…'])
      await button('Mint my password…').click()
      const refused = {
        ' ': 'A reason is required to mint this password.',
        'INC\t2041': 'The reason must be one line of text',
        ['x'.repeat(201)]: 'The reason must have at most 200 characters, not 201.',
      }
      for (const [reason, words] of Object.entries(refused)) {
        await page.getByLabel('Reason (required)').fill(reason)
        await button('Mint').click()
        await sees(words)
      }
      expect(writes()).toHaveLength(0)

      uris.li = await mintWith('INC-2041', visit)
      expect(await logIn(uris.li)).toMatch(/^li_analysts_[0-9a-f]{8}$/)
      await sees(`Minted by ${LI}`)
      await expectNoTrace(new URL(uris.li).password, visit)
    })

    test('HTML, quotes and a formula stay text in a name and a reason, and a line break becomes a space', async () => {
      const visit = await openLink(ODD_NAME, link(TEAM))
      const { page, button, sees } = visit
      await button('Mint my password…').click()
      uris.odd = await mintWith(ODD_REASON, visit)
      expect(await logIn(uris.odd)).toMatch(/^\w+_[0-9a-f]{8}$/)
      await sees(`Minted by ${ODD_NAME}`)

      await button('Revoke my password…').click()
      await page.evaluate('navigator.clipboard.writeText("two\\nlines")')
      await page.getByLabel('Reason (optional)').press('ControlOrMeta+V')
      await expect.poll(() => page.getByLabel('Reason (optional)').inputValue(), SOON).toBe('two lines')
      await expectOnlyText(visit)
    })

    test("an administrator sees who has access and why, exports the list, and revokes one person's access", async () => {
      const visit = await openLink(ADMINISTRATOR, link(TEAM))
      const { page, button, sees } = visit
      await sees('2 of 2 people have access')
      expect(await listedNames(page)).toEqual([ODD_NAME, LI])
      await sees(ODD_REASON)
      await expectOnlyText(visit)
      const [download] = await Promise.all([page.waitForEvent('download'), button('Save as CSV').click()])
      const [, odd, li] = (await readFile(await download.path(), 'utf8')).split('\r\n')
      expect(li).toContain(`,"${TEAM}","${LI}","INC-2041"`)
      expect(odd).toContain(
        `,"'=1+1;<b>""o'neil""</b>@example.org","'=HYPERLINK(""x"") <img src=x onerror=""window.hit=1"">"`,
      )

      await page.getByRole('link', { name: ODD_NAME }).click()
      await button('Revoke…').waitFor()
      expect(await page.getByRole('button', { name: /Mint/ }).count()).toBe(0)
      await button('Revoke…').click()
      await button('Revoke').click()
      await sees('The old password is rejected')
      await button('Done').click()
      await expect(logIn(uris.odd)).rejects.toThrow(new URL(uris.odd).username)
      expect(await logIn(uris.li)).toBe(new URL(uris.li).username)

      await page.getByRole('link', { name: TEAM, exact: true }).click()
      await sees('1 of 2 people has access')
      expect(await listedNames(page)).toEqual([LI])
      await button('Show people without access').click()
      await expect.poll(() => listedNames(page), SOON).toEqual([ODD_NAME, LI])
    })
  })

  /** Starts a mint, lets the sign-in expire, and sends the mint. */
  async function mintAfter(visit: Visit, expire: () => Promise<unknown>): Promise<void> {
    const before = await historyOf('orders.jane')
    await visit.button('Mint…').click()
    await expire()
    await visit.button('Mint').click()
    await visit.dialog.getByRole('button', { name: 'Sign in again' }).click()
    await signIn(visit)
    await visit.button('Mint…').waitFor()
    expect(visit.writes()).toHaveLength(1)
    expect(await historyOf('orders.jane')).toEqual(before)
  }

  test('an expired cookie leads back to the sign-in, and the mint is not repeated', async () => {
    const visit = await openLink()
    await mintAfter(visit, () => visit.page.context().clearCookies())
  })

  test.runIf(sized({ usual: false, soak: true }))(
    'an expired token in a valid cookie also redirects to the sign-in page',
    async () => {
      issuer.lifetime.seconds = 20
      const visit = await openLink()
      issuer.lifetime.seconds = 3600
      await mintAfter(visit, async () => {
        await visit.page.context().clearCookies({ name: /^_session/ })
        await visit.sees('Your session has expired')
      })
    },
  )

  test("a page on another origin cannot mint or revoke with the proxy's cookie", async () => {
    const visit = await openLink()
    const before = await historyOf('orders.jane')
    const targets = ['mint', 'revoke'].map((verb) => `${issuer.proxyOrigin}${ACCOUNTS}/orders.jane/${verb}`)
    expect(await attackFromAnotherOrigin(visit, targets)).toEqual([403, 403])
    // All four requests have passed the proxy, so they had its cookie.
    await expect.poll(() => place.entry.output().match(/cross_origin/g), SOON).toHaveLength(4)
    expect(await historyOf('orders.jane')).toEqual(before)
  })

  test("the API server accepts the example's objects", async () => {
    const objects = objectsIn(await build('examples/page', place.plane))
    const ours = objects.filter(
      ({ kind, metadata }) => kind === 'Deployment' || metadata.name === 'mintonce-page',
    )
    const args = ['create', '--dry-run=server', '--validate=strict', '-f', '-']
    const created = await place.plane.kubectl(
      args,
      JSON.stringify({ apiVersion: 'v1', kind: 'List', items: ours }),
    )
    expect(created).toMatchObject({ code: 0, stderr: '' })
    expect(ours).toHaveLength(3)
    expect(JSON.stringify(ours)).toContain('MINTONCE_UI')
  })
})
