/** Every page of the web UI against the verdict on an account. The sandbox's responses are edited to produce each verdict. */
import { readFile } from 'node:fs/promises'
import type { Browser, Locator, Page } from 'playwright-core'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import type { Condition, Credential } from '../../src/client/client.ts'
import { judgeAccess, type VerdictReason } from '../../src/client/verdict.ts'
import { EXPIRY_AUTHOR } from '../../src/core/expired.ts'
import { toTimestamp } from '../../src/core/text.ts'
import { launchChromium } from '../support/browser/chromium.ts'
import { listedNames, startVisit } from '../support/browser/visit.ts'
import { type Served, serveCommand } from '../support/processes/cli.ts'

const [NAME, TEAM] = ['orders.reports', 'orders.analysts']

let sandbox: Served
let browser: Browser

beforeAll(async () => {
  ;[sandbox, browser] = await Promise.all([serveCommand([]), launchChromium()])
})
afterAll(() => Promise.all([browser?.close(), sandbox?.stop()]))

const START = Date.now()
const inHours = (hours: number) => toTimestamp(START + hours * 3_600_000)
const MINTED = { origin: 'Minted', at: inHours(-4), by: 'jane', expiresAt: inHours(4) }
const REVOKED = { origin: 'Revoked', at: inHours(-1), by: 'jane' }
const MINT_ENTRY = { operation: 'Mint', at: MINTED.at, by: MINTED.by, expiresAt: MINTED.expiresAt }
const OVERDUE = { ...MINTED, overdue: true, message: 'the password is overdue' } as const

const applied = (status: Condition['status'], reason: string) => ({
  conditions: [{ type: 'Applied', status, reason, message: 'the engine says so' }],
})
const [PENDING, UNREPORTED] = [applied('False', 'Pending'), applied('Unknown', 'NotReported')]

type Edit = Partial<Credential['status']> & { readonly spec?: object }

/** Gives an account a password that works, unless the edit says otherwise. */
const edited = (credential: Credential, { spec, ...status }: Edit): Credential => ({
  ...credential,
  spec: { ...credential.spec, ...spec },
  status: { password: MINTED, history: [MINT_ENTRY], ...applied('True', 'Applied'), ...status },
})

/** Opens a tab in which every Credential passes through `edit`, and the Login "cache" delivers the account `NAME`. */
async function visitWith(edit: (credential: Credential) => Credential) {
  const visit = await startVisit(browser, { timezoneId: 'UTC', locale: 'en-US' })
  const { page } = visit
  await page.route(/\/credentials(\?|\/[^/]+$)/, async (route) => {
    const json = await (await route.fetch()).json()
    await route.fulfill({ json: json.items ? { ...json, items: json.items.map(edit) } : edit(json) })
  })
  await page.route(/\/apis\/.*\/logins/, async (route) => {
    const response = await route.fetch()
    await route.fulfill({ response, body: (await response.text()).replaceAll('cache.default', NAME) })
  })
  onTestFinished(() => page.unrouteAll({ behavior: 'ignoreErrors' }))
  return { ...visit, open: (query: string) => page.goto(`${sandbox.origin}/ui/?namespace=shop&${query}`) }
}

const only = (edit: Edit) => (credential: Credential) =>
  credential.metadata.name === NAME ? edited(credential, edit) : credential

const mark = (within: Locator, label: string) => within.locator('.mark').getByText(label, { exact: true })

async function saveCsv(page: Page): Promise<string> {
  const save = page.getByRole('button', { name: 'Save as CSV' })
  const [download] = await Promise.all([page.waitForEvent('download'), save.click()])
  return readFile(await download.path(), 'utf8')
}

/** The verdict, the label of the password, the state of its Login, and the account. */
const CASES: readonly (readonly [VerdictReason, string, string, Edit])[] = [
  ['Applied', 'Works', 'Delivered', {}],
  [
    'NoPassword',
    'No password',
    'No password',
    { password: { origin: 'NotIssued' }, history: [], ...UNREPORTED },
  ],
  ['NotApplied', 'May work', 'May work', PENDING],
  ['NotReported', 'Not reported', 'Delivered', UNREPORTED],
  ['RevocationNotApplied', 'May still work', 'Revoked', { password: REVOKED, ...PENDING }],
  ['RevocationNotReported', 'May still work', 'Revoked', { password: REVOKED, ...UNREPORTED }],
  [
    'UncheckedReplica',
    'May still work',
    'Revoked',
    { password: REVOKED, uncheckedReplicas: ['b'], ...PENDING },
  ],
  [
    'ChangedOutside',
    'May still work',
    'May still work',
    { password: { origin: 'NotIssued', changedOutside: true }, ...UNREPORTED },
  ],
  ['PlaintextInSecret', 'In the Secret', 'Revoked', { password: REVOKED, spec: { format: 'plaintext' } }],
  ['Overdue', 'May still work', 'May still work', { password: { ...OVERDUE, expiresAt: inHours(-1) } }],
  ['RevocationUnfinished', 'May still work', 'May still work', { staysLocked: true, ...PENDING }],
  ['SessionsKept', 'Sessions may survive', 'Revoked', { password: REVOKED, keepsSessions: true }],
  ['UnlistedReplicas', 'Sessions may survive', 'Revoked', { password: REVOKED, hasUnlistedReplicas: true }],
  [
    'SessionsNotManaged',
    'Sessions may survive',
    'Revoked',
    { password: REVOKED, spec: { accountSet: undefined } },
  ],
  ['Revoked', 'Rejected', 'Revoked', { password: REVOKED }],
  ['Revoked', 'Rejected', 'Rejected', applied('False', 'Stale')],
  ['Expired', 'Rejected', 'Expired', { password: { ...REVOKED, by: EXPIRY_AUTHOR } }],
  ['LockedByDeletion', 'Locked', 'Locked', { lockedAt: inHours(-1), ...PENDING }],
]

test.each(CASES)(
  'every page agrees with the verdict %s, and shows "%s"',
  async (reason, label, ofLogin, edit) => {
    const verdict = judgeAccess(edited({ spec: { accountSet: 'orders' } } as Credential, edit), {
      now: START,
    })
    expect(verdict.reason).toBe(reason)
    const { page, open } = await visitWith(only(edit))
    const follow = (name: string) => page.getByRole('link', { name, exact: true }).click()
    async function expectAgreement(part: Locator, text: string): Promise<void> {
      await mark(part, text).waitFor()
      if (reason === 'Applied') return part.locator('.good').first().waitFor()
      expect(await part.locator('.good').allTextContents()).toEqual([])
    }
    async function expectNoTimeLeft(part: Locator): Promise<void> {
      if (verdict.password === 'Ended') expect(await part.locator('time').getByText(/^in /).count()).toBe(0)
    }

    await open('')
    await expectAgreement(page.getByRole('row', { name: NAME }), label)
    await expectNoTimeLeft(page.getByRole('row', { name: NAME }))
    expect(await saveCsv(page)).toMatch(new RegExp(`"${NAME}","reports","[^"]+","${label}"`))
    await follow(NAME)
    await expectAgreement(page.locator('.columns'), label)
    await expectNoTimeLeft(page.locator('.columns'))

    await follow('Logins')
    await expectAgreement(page.getByRole('row', { name: NAME }), ofLogin)
    await follow('cache')
    await expectAgreement(page.locator('.columns'), ofLogin)

    await follow('AccountSets')
    await follow('orders')
    await expectAgreement(page.getByRole('listitem').filter({ hasText: NAME }), label)
  },
)

test('an AccountSet and its team are not green while the operator has yet to apply a revocation', async () => {
  const { page, open } = await visitWith((each) =>
    each.spec.person === 'li@example.org' ? edited(each, { password: REVOKED, ...PENDING }) : each,
  )
  await open('list=account-sets')
  await mark(page.getByRole('row', { name: /^orders/ }), 'Changes pending').waitFor()
  await page.getByRole('link', { name: 'orders', exact: true }).click()
  await mark(page.locator('dl'), 'Changes pending').waitFor()
  await mark(page.getByRole('listitem').filter({ hasText: TEAM }), 'Changes pending').waitFor()
})

test('an AccountSet is not green for a user who cannot read its accounts', async () => {
  const { page, open, sees } = await visitWith((each) => each)
  await page.route('**/credentials?*', (route) => route.fulfill({ status: 403 }))
  await open('accountSet=orders')
  await sees('This is the operator’s last report')
  expect(await page.locator('.good').count()).toBe(0)
})

test('a revoked member whose sessions may remain still has access', async () => {
  const { page, open, sees } = await visitWith((each) =>
    each.spec.person === 'omar@example.org' ? edited(each, { password: REVOKED, keepsSessions: true }) : each,
  )
  await open(`account=${TEAM}`)
  await sees('2 of 2 people have access')
  expect(await listedNames(page)).toEqual(['li@example.org', 'omar@example.org'])
  await mark(page.getByRole('row', { name: 'omar@' }), 'Sessions may survive').waitFor()
})

test('the members of a locked team have no access, and are not offered to mint', async () => {
  const { page, open, sees, button } = await visitWith((each) => {
    if (each.spec.team !== TEAM) return each
    const ofTeam = { password: { origin: 'NotIssued' }, history: [], lockedAt: inHours(-1) }
    return edited(each, { ...PENDING, ...(each.spec.person === undefined && ofTeam) })
  })
  await open(`account=${TEAM}`)
  await sees('0 of 2 people have access')
  await mark(page.locator('dl'), 'Locked').waitFor()
  await sees('Access to this team ended when its AccountSet was deleted')
  expect(await button('Mint my password…').count()).toBe(0)
  await button('Show people without access').click()
  await page.getByRole('link', { name: 'li@example.org' }).click()
  await sees('This account belongs to a team member')
  await mark(page.locator('dl'), 'Locked').waitFor()
  expect(await page.locator('dl time').getAttribute('datetime')).toBe(inHours(-1))
})

test('a password that an end date has ended before its TTL shows that date on its page and in its history', async () => {
  const [notAfter, expiresAt] = [inHours(-3), inHours(-2)]
  const expiry = { at: inHours(-1), by: EXPIRY_AUTHOR }
  const history = [
    { operation: 'Revoke', ...expiry },
    { ...MINT_ENTRY, expiresAt },
  ]
  const { page, open, sees } = await visitWith(
    only({ spec: { notAfter }, password: { ...REVOKED, ...expiry }, history }),
  )
  await open(`account=${NAME}`)
  await sees('Rejected')
  const times = await page
    .locator('time')
    .evaluateAll((all) => all.map((each) => each.getAttribute('datetime')))
  expect(times).toEqual([notAfter, notAfter, notAfter, MINTED.at])
  const clock = new Date(notAfter).toLocaleTimeString('en-US', { timeZone: 'UTC' }).slice(0, -3)
  await sees(new RegExp(`set to expire on .* ${clock}`))
})

test('a password that has just expired raises no alarm', async () => {
  const { page, open, button } = await visitWith((each) =>
    only({ password: { ...OVERDUE, expiresAt: toTimestamp(Date.now()) } })(each),
  )
  await open('')
  // The sandbox has one account that is really overdue.
  await button('1 Overdue').waitFor()
  await page.getByRole('link', { name: NAME }).click()
  await page.locator('dl .badge', { hasText: 'Expired' }).waitFor()
  expect(await page.locator('main').locator('.good, .waiting, .bad').allTextContents()).toEqual([])
})
