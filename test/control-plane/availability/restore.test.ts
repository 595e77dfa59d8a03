/** Restores the Secrets across revocations with the commands of the manual, under a running application. */
import { mkdtemp } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, type TestContext, test, vi } from 'vitest'
import { IS_USUAL_RUN } from '../../sizes.ts'
import { ENDED, readVerdict } from '../../support/control-plane/verdicts.ts'
import { codeOf } from '../../support/pages/code.ts'
import { succeed } from '../../support/processes/command.ts'
import { repeat } from '../import-application.ts'
import { NO_LOGIN, SOON } from '../import-shop.ts'
import { deployApplication, type Edit } from './application.ts'
import { connectTo } from './kubelet.ts'
import { type Engine, type Site, startSite } from './site.ts'

vi.setConfig({ testTimeout: 900_000, maxConcurrency: 3 })

let site: Site
const stops: (() => Promise<unknown>)[] = []
beforeAll(async () => {
  site = await startSite(stops)
})
afterAll(async () => {
  for (const stop of stops.toReversed()) await stop()
})

/** An individual account and a team. */
const PEOPLE = ['orders.jane', 'orders.analysts']

async function deploy(engine: Engine, dualPassword: boolean, context: TestContext) {
  const given: Edit = ({ set }, { id }) => {
    if (dualPassword) set.spec.accounts[0].dualPassword = true
    set.spec.accounts.push({ name: 'jane', username: `${id}-jane`, access: 'read' })
  }
  const application = await deployApplication(site, { engine, hasPool: false, given }, context)
  const { id } = application
  const { admin, mintonce, plane } = site.place

  /** Runs a block of the manual for this namespace only. */
  function runIn(cwd: string, block: string) {
    const script = block.replaceAll(' -A ', ` -n ${id} `)
    const PATH = `${site.plugins.bin}:${dirname(plane.binaries.kubectl)}:${process.env.PATH}`
    const env = { PATH, KUBECONFIG: plane.kubeconfig, KUBECACHEDIR: join(plane.folder, 'kubectl-cache') }
    return succeed('bash', ['-eo', 'pipefail', '-c', script], { cwd, env })
  }

  async function run(program: string, ...args: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await application.run(program, ...args)
    expect(code, stderr).toBe(0)
    return stdout
  }

  /** Returns the URI. */
  async function mint(name: string): Promise<string> {
    const { status } = JSON.parse(await run('kubectl-mint', name, '--wait=2m', '-o', 'json'))
    const { host, port } = site[engine].server.endpoint
    return `${engine}://${status.username}:${status.password}@${host}:${port}/${id}`
  }

  return {
    ...application,
    run,
    /** Runs the revocations that `doctor` advises, and returns them. */
    async followDoctor(): Promise<readonly string[]> {
      const commands = (await application.run('mintonce', 'doctor')).stdout.match(/kubectl revoke .*/g) ?? []
      for (const line of commands) await runIn(plane.folder, line)
      return commands
    },
    mintForPeople: () => Promise.all(PEOPLE.map(mint)),
    revokePeople: () => Promise.all(PEOPLE.map((name) => run('kubectl-revoke', name, '--wait=2m'))),
    /** Returns the function that restores the Secrets and then applies the manifests. */
    async backUp() {
      const folder = await mkdtemp(join(plane.folder, 'backup-'))
      await runIn(folder, codeOf('#operations-back-up'))
      return async () => {
        await runIn(folder, codeOf('#operations-restore'))
        await application.sync()
      }
    },
    /** Leaves the pods running, as after a wrong prune. */
    async deleteResources(): Promise<void> {
      await runIn(
        plane.folder,
        `kubectl -n ${id} delete accountsets,logins --all; kubectl -n ${id} delete secrets --all`,
      )
    },
    async mintAndRevoke(times: number): Promise<void> {
      for (const name of PEOPLE)
        for (let count = 0; count < times; count++)
          for (const call of [mintonce.mint, mintonce.revoke])
            expect(await call({ namespace: id, name }, { waitSeconds: 30 })).toMatchObject({ ok: true })
    },
    readReasonsOfPeople: () =>
      Promise.all(
        PEOPLE.map(async (name) => {
          const read = await mintonce.get({ namespace: id, name })
          return read.ok ? read.value.status.conditions?.[0]?.reason : read.failure.message
        }),
      ),
    /** `uris` are those of `mintForPeople`. */
    judgePeople: (uris: readonly string[]) =>
      Promise.all(
        PEOPLE.map((name, index) =>
          readVerdict(mintonce, { namespace: id, name, username: new URL(uris[index] ?? '').username }),
        ),
      ),
    async listWarnings(): Promise<readonly string[]> {
      const { items } = await admin.get(`/api/v1/namespaces/${id}/events?fieldSelector=type=Warning`)
      return items.map(({ reason }: { reason: string }) => reason)
    },
  }
}

type Shop = Awaited<ReturnType<typeof deploy>>

/** Tries the URIs until the returned function is called, which resolves to the users that have logged in. */
function keepTrying(shop: Shop, uris: readonly string[], { onTestFinished }: TestContext) {
  const admitted = new Set<string>()
  const stop = repeat(async () => {
    for (const uri of uris)
      await shop.logIn(uri).then(
        () => admitted.add(new URL(uri).username),
        (error) => expect(String(error)).toMatch(NO_LOGIN),
      )
    await sleep(100)
  })
  onTestFinished(stop)
  return () => stop().then(() => [...admitted])
}

/**
 * Waits until the Login has a working password that is none of these, and has finished its rotation. The Secrets are
 * restored one by one, so a later one can undo a repair that the status still reports.
 */
function expectRecovery(shop: Shop, old: readonly string[]): Promise<void> {
  return vi.waitFor(async () => {
    await shop.reaches('login', 'Delivered')
    const uri = await shop.readUri()
    expect(old).not.toContain(uri)
    await shop.logIn(uri)
  }, SOON)
}

const ALL_SHAPES = [
  ['two users on PostgreSQL', 'postgresql', false],
  ['two users on MariaDB', 'mariadb', false],
  ['dualPassword on MariaDB', 'mariadb', true],
] as const
const SHAPES = IS_USUAL_RUN ? ALL_SHAPES.slice(0, 1) : ALL_SHAPES

const RESTORES = SHAPES.flatMap(([name, ...shape]) => [
  [`${name}, over the live Secrets`, ...shape, false] as const,
  [`${name}, into an emptied namespace`, ...shape, true] as const,
])

test.concurrent.for(RESTORES)(
  'revoked passwords stay revoked: %s',
  async ([, engine, isDual, isEmptied], context) => {
    const shop = await deploy(engine, isDual, context)
    const people = await shop.mintForPeople()
    const revoked = [await shop.readUri(), ...people]
    const restoreOlder = await shop.backUp()
    await shop.run('mintonce', 'rotate', 'orders', '--wait')
    revoked.push(await shop.readUri(), ...(await shop.mintForPeople()))
    const restoreNewer = await shop.backUp()
    await shop.revokePeople()
    await shop.run('mintonce', 'rotate', 'orders', '--leaked', '--wait')
    const stopTrying = keepTrying(shop, revoked, context)

    async function restoreWith(restore: () => Promise<unknown>): Promise<void> {
      const before = await shop.readUri()
      if (isEmptied) await shop.loseCluster()
      await restore()
      await vi.waitFor(async () => expect(await shop.readReasonsOfPeople()).toEqual(['Stale', 'Stale']), SOON)
      // The status does not show whether a member has a newer password.
      expect(await shop.judgePeople(people)).toEqual([ENDED, 'MayWork'])
      await expectRecovery(shop, [...revoked, before])
    }

    await restoreWith(restoreNewer)
    expect(await shop.listWarnings()).toContain('StalePassword')
    for (const uri of await shop.mintForPeople()) await shop.logIn(uri)
    await shop.becomesHealthy()

    // The histories have room for ten entries.
    await shop.mintAndRevoke(12)
    await restoreWith(restoreOlder)
    expect(await shop.followDoctor()).toHaveLength(PEOPLE.length)
    await shop.becomesHealthy()
    expect(await shop.judgePeople(people)).toEqual([ENDED, ENDED])
    for (const uri of await shop.mintForPeople()) await shop.logIn(uri)
    expect(await stopTrying()).toEqual([])
  },
)

test.concurrent.for(SHAPES)(
  'a restore across routine rotations heals: %s',
  async ([, engine, isDual], context) => {
    const shop = await deploy(engine, isDual, context)
    const people = await shop.mintForPeople()
    const restore = await shop.backUp()
    for (let count = 0; count < 3; count++) await shop.run('mintonce', 'rotate', 'orders', '--wait')
    await shop.mintForPeople()
    const before = await shop.readUri()

    await restore()
    await vi.waitFor(() => Promise.all(people.map(shop.logIn)), SOON)
    // Until the controller has seen the restore, the Login still reports its last delivery.
    await vi.waitFor(async () => shop.logIn(await shop.readUri()), SOON)
    await expectRecovery(shop, [before])
    await shop.becomesHealthy()
    expect(await shop.listWarnings()).not.toContain('StalePassword')
  },
)

test.concurrent.for(SHAPES)(
  'a restore after a deletion interrupts only the team member: %s',
  async ([, engine, isDual], context) => {
    const shop = await deploy(engine, isDual, context)
    await shop.mintAndRevoke(1)
    await shop.run('mintonce', 'rotate', 'orders', '--leaked', '--wait')
    await shop.becomesHealthy()
    const people = await shop.mintForPeople()
    const sessions = await Promise.all(people.map((uri) => connectTo(site[engine].server, uri)))
    for (const { close } of sessions) context.onTestFinished(close)
    const restore = await shop.backUp()
    const before = await shop.readUri()
    shop.failures.length = 0

    await shop.deleteResources()
    const [ofJane, ofMember] = sessions
    await vi.waitFor(() => expect(ofMember?.query('SELECT 1')).rejects.toThrow(), SOON)
    await restore()
    await shop.becomesHealthy()
    await vi.waitFor(async () => expect(await shop.readReasonsOfPeople()).toEqual(['Applied', 'Stale']), SOON)
    expect(await shop.judgePeople(people)).toEqual(['Works', ENDED])
    await expect(shop.logIn(people[1] ?? '')).rejects.toThrow(NO_LOGIN)
    await shop.serveRequests()
    await ofJane?.query('SELECT 1')
    expect([await shop.readUri(), shop.failures]).toEqual([before, []])
  },
)
