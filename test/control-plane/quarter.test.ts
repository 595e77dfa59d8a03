/**
 * A company through one quarter, in which access ends in every way that it can. Each step happens on PostgreSQL and on
 * MariaDB, and builds on the one before. After each, the passwords that log in are exactly those that the story expects,
 * and those that `mintonce access` shows to an auditor.
 */
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { toTimestamp } from '../../src/core/text.ts'
import type { Anything } from '../support/kube.ts'
import { lockByHand, SOON } from './leak-holder.ts'
import { type Company, type Person, type Site, startCompany } from './quarter-company.ts'

const stops: (() => unknown)[] = []
let company: Company
/** One namespace for each server. */
let sites: readonly Site[]
/** Employees, contractors, the engineer on call, and the auditor. */
let maria: Person, li: Person, carl: Person, dana: Person, sam: Person, ada: Person

/** The labels of the passwords that should work now, in every site. */
const working = new Set<string>()

const everywhere = <T>(step: (site: Site) => Promise<T>, where = sites) => Promise.all(where.map(step))

/** Returns the function that tells which of the new sessions are still open. */
async function connect(labels: readonly string[], where = sites): Promise<() => Promise<readonly string[]>> {
  const opening = where.flatMap((site) =>
    labels.map(async (label) => ({ label, isOpen: await site.connect(label) })),
  )
  const sessions = await Promise.all(opening)
  return async () => {
    const areOpen = await Promise.all(sessions.map(({ isOpen }) => isOpen()))
    return sessions.filter((_, index) => areOpen[index]).map(({ label }) => label)
  }
}

async function review(): Promise<Anything> {
  const { code, stdout, stderr } = await ada('mintonce access -A -o json')
  expect(code, stdout + stderr).toBe(0)
  return JSON.parse(stdout)
}

/** Waits until only these passwords log in, and then until the report lists exactly their users. */
async function expectOnly(...expected: readonly (readonly [readonly Site[], Iterable<string>])[]) {
  const users: string[] = []
  for (const [where, labels] of expected)
    for (const site of where) {
      await expect.poll(site.findWorking, { ...SOON, message: site.namespace }).toEqual([...labels].sort())
      users.push(...[...labels].map((label) => `${site.namespace}/${site.passwordOf(label).username}`))
    }
  const listUsers = async () =>
    (await review()).passwords.map(({ namespace, username }: Anything) => `${namespace}/${username}`).sort()
  await expect.poll(listUsers, SOON).toEqual(users.sort())
}

/** Checks that these passwords have started or stopped working, and that nothing else has changed. */
function expectChange({ starts = [], ends = [] }: { starts?: readonly string[]; ends?: readonly string[] }) {
  for (const label of starts) working.add(label)
  for (const label of ends) expect(working.delete(label), `${label} worked before`).toBe(true)
  return expectOnly([sites, working])
}

const expectNoChange = () => expectChange({})

beforeAll(async () => {
  company = await startCompany((stop) => stops.push(stop))
  sites = await Promise.all(company.servers.map((server) => company.openSite(server, server.endpoint.engine)))
  maria = await company.hire('maria', 'staff')
  li = await company.hire('li', 'staff')
  carl = await company.hire('carl', 'staff')
  dana = await company.hire('dana', 'staff')
  sam = await company.hire('sam', 'on-call')
  ada = await company.hire('ada', 'auditors')
  for (const [role, group] of [
    ['view', 'on-call'],
    ['mint', 'on-call'],
    ['review', 'auditors'],
  ])
    await company.kubectl(
      `create clusterrolebinding ${group}-${role} --clusterrole=mintonce:${role} --group=${group}`,
    )
})
afterAll(async () => {
  for (const stop of stops.toReversed()) await stop()
})

describe('January', () => {
  test('four applications and two analysts get passwords', async () => {
    await everywhere(async (site) => {
      const applications = ['web', 'cart', 'search', 'edge'].map((name) => ({
        name,
        deliverTo: `${site.namespace}/${name}`,
      }))
      await site.createSet({
        accounts: [...applications, { name: 'report' }, { name: 'carl' }],
        teams: ['analysts', 'contractors'].map((name) => ({ name, maxTTL: '3d' })),
      })
      await Promise.all([...['web', 'cart', 'search'].map(site.deploy), site.deployElsewhere('edge')])
      await site.mint('maria', maria, 'orders.analysts')
      await site.mint('li', li, 'orders.analysts')
    })
    await expectChange({ starts: ['web', 'cart', 'search', 'edge', 'maria', 'li'] })
  })

  test('Dana, a contractor, mints before anyone has set an end date', async () => {
    await everywhere((site) => site.mint('dana', dana, 'orders.contractors'))
    await expectChange({ starts: ['dana'] })
  })

  test('her password and session end at notAfter, and so do those of Carl, who mints after it is set', async () => {
    const notAfter = toTimestamp(Date.now() + 20_000)
    await everywhere(async (site) => {
      await site.setEndDate(['contractors', 'carl'], notAfter)
      expect(await site.mint('carl', carl, 'orders.carl')).toMatchObject({ expiresAt: notAfter })
    })
    const listOpen = await connect(['carl', 'dana', 'li'])
    working.add('carl')

    await expect.poll(async () => (await listOpen()).length, SOON).toBeLessThan(6)
    expect(Date.now(), 'no session ends early').toBeGreaterThanOrEqual(Date.parse(notAfter) - 1000)
    await expect.poll(listOpen, SOON).toEqual(['li', 'li'])
    await expectChange({ ends: ['carl', 'dana'] })

    await everywhere(async ({ namespace }) => {
      const rejected = { code: 1, stderr: expect.stringContaining(notAfter) }
      expect(await carl(`kubectl mint -n ${namespace} orders.carl`)).toMatchObject(rejected)
      expect(await dana(`kubectl mint -n ${namespace} orders.contractors`)).toMatchObject(rejected)
    })
  })
})

describe('February', () => {
  const BLOCKED = {
    code: 3,
    stdout: '',
    stderr: expect.stringMatching(/was blocked .* by "sam@example.org" at 20/),
  }
  const OFFBOARD = 'kubectl revoke -A --person maria@example.org --block --reason left --wait=90s'
  let liftCommands: readonly string[]

  test('Maria leaves, and is blocked while her certificate is still valid', async () => {
    await everywhere((site) => site.mint('maria-job', maria, 'orders.analysts --parallel'))
    await expectChange({ starts: ['maria-job'] })
    const listOpen = await connect(['maria', 'maria-job', 'li'])

    const { code, stderr } = await sam(OFFBOARD)
    expect(code, stderr).toBe(0)
    liftCommands = stderr.match(/kubectl delete .*/g) ?? []
    expect(await listOpen()).toEqual(['li', 'li'])
    await everywhere(async ({ namespace }) => {
      expect(await maria(`kubectl mint -n ${namespace} orders.analysts`)).toMatchObject(BLOCKED)
      expect(await maria(`kubectl mint -n ${namespace} orders.analysts --parallel`)).toMatchObject(BLOCKED)
    })
    await expectChange({ ends: ['maria', 'maria-job'] })
  })

  test('the block covers a team that is added later, and only her', async () => {
    await everywhere(async (site) => {
      await site.addTeam({ name: 'support', maxTTL: '8h' })
      expect(await maria(`kubectl mint -n ${site.namespace} orders.support`)).toMatchObject(BLOCKED)
      await site.mint('li-support', li, 'orders.support')
    })
    await expectChange({ starts: ['li-support'] })
  })

  test('offboarding her again keeps the first block, which the auditor sees', async () => {
    const { code, stderr } = await sam(OFFBOARD.replace('left', 'again'))
    expect(code, stderr).toBe(0)
    const block = { person: 'maria@example.org', by: 'sam@example.org', reason: 'left' }
    expect((await review()).blocks).toMatchObject([block, block])
    await expectNoChange()
  })

  test('she returns: the printed commands lift the block, and her old passwords stay revoked', async () => {
    for (const line of liftCommands) expect(await sam(`${line} --wait=false`)).toMatchObject({ code: 0 })
    await everywhere((site) => site.mint('maria-again', maria, 'orders.support'))
    await expectChange({ starts: ['maria-again'] })
  })
})

describe('March', () => {
  test('an application keeps its password if only its entry or its Login is gone, or if its Login is elsewhere', async () => {
    await everywhere(async (site) => {
      await site.removeEntries('cart', 'edge')
      await site.deleteLogin('search')
    })
    await company.operator.pass(60, sites)
    await expectNoChange()
  })

  test('it loses its password ten minutes after both are gone', async () => {
    await everywhere(async (site) => {
      await site.deleteLogin('cart')
      await site.removeEntries('search')
    })
    await company.operator.pass(5, sites)
    await expectNoChange()
    await company.operator.pass(5, sites)
    await expectChange({ ends: ['cart', 'search'] })
  })

  test('deleting the namespace of a preview locks its people, and spares its application', async () => {
    const previews = await everywhere(({ server, namespace }) =>
      company.openSite(server, `${namespace}-preview`),
    )
    await everywhere(async (site) => {
      const accounts = [{ name: 'demo', deliverTo: `${site.namespace}/demo` }]
      await site.createSet({ accounts, teams: [{ name: 'testers', maxTTL: '8h' }] })
      await site.deploy('demo')
      await site.mint('li', li, 'orders.testers')
    }, previews)
    await expectOnly([sites, working], [previews, ['demo', 'li']])
    const listOpen = await connect(['demo', 'li'], previews)

    await company.kubectl(`delete namespace ${previews.map(({ namespace }) => namespace).join(' ')}`)
    await expect.poll(listOpen, SOON).toEqual(['demo', 'demo'])
    await company.operator.pass(60, sites)
    for (const { findWorking } of previews) expect(await findWorking()).toEqual(['demo'])

    // No Credential is left, so the auditor finds the application among the other users of the server.
    const [demo, tester] = ['demo', 'li'].map((label) =>
      previews.map((site) => site.passwordOf(label).username),
    )
    const listOthers = async () =>
      (await review()).otherUsers
        .map(({ username }: Anything) => username?.replace(/@%$/, ''))
        .filter((username: string) => [demo, tester].flat().includes(username))
    await expect.poll(listOthers, SOON).toEqual(demo)
    await everywhere(({ server, passwordOf }) => lockByHand(server, passwordOf('demo').username), previews)
    await expectOnly([sites, working], [previews, []])
  })

  test('deleting the AccountSet and recreating it at once changes nothing', async () => {
    await everywhere((site) => site.mint('report', li, 'orders.report --ttl 2d'))
    await expectChange({ starts: ['report'] })
    const listOpen = await connect(['li', 'report'])
    await everywhere(async (site) => {
      await site.deleteSet()
      await site.createSet()
    })
    await company.operator.resync(sites)
    expect(await listOpen()).toEqual(['li', 'report', 'li', 'report'])
    await expectNoChange()
  })

  test('deleting it for good locks its people and each password with an expiry time, and spares the applications', async () => {
    const listOpen = await connect(['li', 'report', 'web'])
    await everywhere((site) => site.deleteSet())
    await expect.poll(listOpen, SOON).toEqual(['web', 'web'])
    await expectChange({ ends: ['li', 'li-support', 'maria-again', 'report'] })
    expect([...working]).toEqual(['web', 'edge'])
  })
})
