/** The cases that the table of ways and blockers cannot express: other callers, other accounts, and minting. */
import { join } from 'node:path'
import { test } from 'vitest'
import { DIRECT_GROUP } from '../../../cli/kubectl/server/options.ts'
import { GROUP } from '../../support/control-plane/aggregated.ts'
import { confirmation } from '../../support/control-plane/confirmation.ts'
import { ENDED, readVerdict } from '../../support/control-plane/verdicts.ts'
import { installPostgresql } from '../../support/databases/postgresql.ts'
import { eventually } from '../../support/eventually.ts'
import { decode } from '../../support/kube.ts'
import { NEITHER, statusShows } from './blockers.ts'
import type { Cluster } from './cluster.ts'
import { type Site, type SiteOptions, startSite } from './site.ts'
import { deleteSecret, deliver, findCredential, HELPER, mint, run } from './ways.ts'

const TIMEOUT = { timeout: 900_000 }
const NOTE = /^note: the (change|password|revocation) is stored, but /m

type OnFinished = (stop: () => Promise<void>) => void

export function testDefaults(getCluster: () => Cluster): void {
  async function start(namespace: string, onFinished: OnFinished, replica?: SiteOptions['replica']) {
    const entries = {
      accounts: [
        { name: 'web', role: 'app', deliverTo: `${namespace}/web` },
        { name: 'reports', role: 'app' },
      ],
      teams: [{ name: 'analysts', role: 'app', maxTTL: '1h' }],
    }
    const site = await startSite(getCluster(), { namespace, entries, replica }, (stop) =>
      onFinished(async () => void (await stop())),
    )
    const kubectl = (verb: string, line: string) => run(site, `kubectl ${verb} -n ${namespace} ${line}`)
    return { site, kubectl }
  }

  test.concurrent(
    'beside an unlisted standby, only kubectl revoke fails',
    TIMEOUT,
    async ({ expect, onTestFinished }) => {
      const { site, kubectl } = await start('beside-a-standby', onTestFinished, 'unlisted')
      await statusShows(site, '"unlisted"')
      const succeeding = async (running: ReturnType<typeof run>) => {
        const { result, messages } = await running
        expect(result, messages).toBe(0)
        return messages
      }

      const { readSecret } = await deliver(site, 'web')
      const old = await readSecret()
      await succeeding(run(site, `mintonce rotate web -n ${site.namespace} --wait`))
      await site.awaitReplay()
      expect([await site.logsIn(old), await site.logsIn(await readSecret())]).toEqual([false, true])

      const psql = `${join((await installPostgresql('debian')).bin, 'psql')} -XAtc "SELECT 'as ' || session_user"`
      const userOf = async (running: ReturnType<typeof run>) =>
        /^as (.+)$/m.exec(await succeeding(running))?.[1]
      expect(await userOf(kubectl('mint', `orders.analysts -- ${psql}`))).toBeDefined()
      const inSlot = () => userOf(kubectl('mint', `orders.analysts --parallel -- ${psql}`))
      const slot = await inSlot()
      expect([slot, await inSlot()]).toEqual([expect.any(String), slot])
      const job = `with_password orders.analysts 60 true`
      await succeeding(run(site, `${HELPER}; ${job} && ${job} && mint orders.reports`))
      await succeeding(kubectl('mint', 'orders.reports'))

      expect(await kubectl('revoke', 'orders.reports')).toMatchObject({ result: 9 })
      await site.setReplicas([])
      await expect.poll(async () => (await site.readStatus()).replicas?.unlisted).toBeUndefined()
      await succeeding(kubectl('revoke', 'orders.reports'))

      await site.cluster.admin.change(site.setPath, ({ spec }) => delete spec.server.replicas)
      await statusShows(site, '"unlisted"')
      const { credential, holder, verdict } = await holdAsMember(site)
      await deleteSet(site)
      await site.awaitReplay()
      expect(await holder.findSurvivors(), 'a session survives the lock').toEqual({
        password: false,
        session: true,
      })
      expect(await verdict()).toBe('MayWork')
      expect(await kubectl('revoke', credential)).toMatchObject({ result: 8 })
    },
  )

  test.concurrent('while the operator is down', TIMEOUT, async ({ expect, onTestFinished }) => {
    const { site, kubectl } = await start('operator-down', onTestFinished)
    const { namespace, cluster } = site
    const member = await mint(site, 'analysts')
    const holder = await site.hold(member.login)
    await expect.poll(async () => (await site.readStatus()).teams[0].appliedVersions).toBeDefined()
    await site.operator.stop()
    await deleteSecret(site, member.credential)

    const [minted, offboarded] = await Promise.all([
      kubectl('mint', 'orders.reports --to-secret reports'),
      kubectl('revoke', '--person analysts@example.org'),
    ])
    expect(minted, 'minting stores the password, and fails').toMatchObject({ result: 8 })
    const { data } = await cluster.admin.get(`/api/v1/namespaces/${namespace}/secrets/reports`)
    const login = { username: decode(data.username), password: decode(data.password) }
    expect(await site.logsIn(login)).toBe(false)
    expect(offboarded, '--person fails for a deleted Secret').toMatchObject({ result: 8 })
    for (const flags of ['', cluster.serverFlags.direct, cluster.serverFlags.worker])
      expect(await kubectl('revoke', `orders.analysts ${flags}`), `so does the team's name ${flags}`).toEqual(
        {
          result: 8,
          messages: expect.stringContaining('your password may still work'),
        },
      )
    expect(await kubectl('revoke', 'orders.analysts --wait=0')).toMatchObject({ result: 0 })
    expect(await holder.findSurvivors()).toEqual({ password: true, session: true })

    // With the operator down, only a command that does not wait can succeed.
    await allowOnlyWrites(site)
    for (const flags of ['', cluster.serverFlags.direct, cluster.serverFlags.worker]) {
      for (const verb of ['mint', 'revoke']) {
        expect(await kubectl(verb, `orders.reports --as=writer ${flags}`), `${verb} ${flags}`).toEqual({
          result: 0,
          messages: expect.stringMatching(NOTE),
        })
      }
    }
    expect(await kubectl('revoke', 'orders.reports --as=writer --wait')).toMatchObject({ result: 9 })

    await declareUnreported(site)
    expect(await kubectl('mint', 'unreported.web')).toMatchObject({ result: 0 })
    expect(await kubectl('revoke', 'unreported.web')).toEqual({
      result: 0,
      messages: expect.stringMatching(NOTE),
    })
    expect(await kubectl('revoke', 'unreported.web --wait')).toMatchObject({ result: 9 })
  })

  test.concurrent('with a healthy operator', TIMEOUT, async ({ expect, onTestFinished }) => {
    const { site, kubectl } = await start('healthy', onTestFinished)
    const { cluster } = site
    const runAdvice = ({ messages }: { messages: string }) =>
      run(site, /^ {2}(kubectl revoke .*)$/m.exec(messages)?.[1] ?? 'false')

    const member = await site.hold((await mint(site, 'analysts')).login)
    const mistaken = await kubectl('revoke', 'orders.analysts')
    expect(mistaken, "a team's name is not the team").toMatchObject({ result: 4 })
    expect(await runAdvice(mistaken)).toMatchObject({ result: 0 })
    expect(await member.findSurvivors()).toEqual(NEITHER)
    expect(await kubectl('revoke', 'orders.analysts'), 'nobody is left').toMatchObject({ result: 0 })

    const first = await mint(site, 'reports')
    const holder = await site.hold(first.login)
    await mint(site, 'reports')
    const replaced = await kubectl('revoke', `orders.reports --id ${first.id}`)
    expect(replaced, '--id warns after a second mint').toEqual({
      result: 0,
      messages: expect.stringContaining('may still have a session'),
    })
    expect(await holder.findSurvivors()).toEqual({ password: false, session: true })
    expect(await runAdvice(replaced)).toMatchObject({ result: 0 })
    expect(await holder.findSurvivors()).toEqual(NEITHER)

    const application = await site.hold(await (await deliver(site, 'web')).readSecret())
    const name = await findCredential(site, application.login)
    await cluster.admin.change(site.setPath, ({ metadata, spec }) => {
      Object.assign(metadata, confirmation())
      spec.accounts.shift()
    })
    await statusShows(site, 'has left the list')
    const removed = await kubectl('revoke', name)
    expect(removed.result, `the account of a removed entry: ${removed.messages}`).toBe(0)
    expect(await application.findSurvivors()).toEqual(NEITHER)
    await expect
      .poll(() => cluster.mintonce.get({ namespace: site.namespace, name }))
      .toMatchObject({ failure: { code: 404 } })

    const reports = { namespace: site.namespace, name: 'orders.reports' }
    const expiring = await site.hold(
      Object(await cluster.mintonce.mint(reports, { expirationSeconds: 30 })).value.status,
    )
    await expect.poll(() => readVerdict(cluster.mintonce, reports), { message: 'an expiry' }).toBe(ENDED)
    expect(await expiring.findSurvivors()).toEqual(NEITHER)

    const locked = await holdAsMember(site)
    await deleteSet(site)
    expect([await locked.verdict(), await locked.holder.findSurvivors()]).toEqual([ENDED, NEITHER])
    for (const line of [
      '--person analysts@example.org',
      '--everyone orders.analysts',
      ...['', ...Object.values(cluster.serverFlags)].map((flags) => `${locked.credential} ${flags}`),
    ])
      expect(await kubectl('revoke', line), line).toEqual({
        result: 0,
        messages: expect.stringContaining('access has ended'),
      })

    await kubectl('revoke', '--person analysts@example.org --block')
    for (const flags of ['', ...Object.values(cluster.serverFlags)])
      expect((await kubectl('revoke', `--person analysts@example.org ${flags}`)).messages, flags).toContain(
        'analysts@example.org is blocked',
      )
  })
}

async function holdAsMember(site: Site) {
  const { login, credential } = await mint(site, 'analysts')
  const verdict = () => readVerdict(site.cluster.mintonce, { namespace: site.namespace, name: credential })
  await eventually('the password is judged to work', async () => (await verdict()) === 'Works')
  return { credential, verdict, holder: await site.hold(login) }
}

/** Deletes the AccountSet, and waits until the operator has locked its members. */
async function deleteSet({ cluster, setPath, operator }: Site): Promise<void> {
  await cluster.admin.remove(setPath)
  await eventually('the members are locked', async () => operator.output().includes('"outcome":"Locked"'))
}

/** Lets the user `writer` mint and revoke, but not read. */
function allowOnlyWrites({ cluster, namespace }: Site): Promise<void> {
  const apiVersion = 'rbac.authorization.k8s.io/v1'
  const metadata = { name: 'writer', namespace }
  const apiGroups = [GROUP, DIRECT_GROUP]
  return cluster.plane.apply([
    {
      apiVersion,
      kind: 'Role',
      metadata,
      rules: [{ apiGroups, resources: ['credentials/mint', 'credentials/revoke'], verbs: ['create'] }],
    },
    {
      apiVersion,
      kind: 'RoleBinding',
      metadata,
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: 'writer' },
      subjects: [{ kind: 'User', name: 'writer' }],
    },
  ])
}

/** Declares an account that no operator reports on. */
const declareUnreported = ({ cluster, namespace }: Site) =>
  cluster.admin.create(`/api/v1/namespaces/${namespace}/secrets`, {
    metadata: {
      name: 'unreported.web.account',
      labels: { 'credentials.cozystack.io/account': 'true' },
      annotations: { 'credentials.cozystack.io/format': 'bcrypt' },
    },
    stringData: { username: 'web' },
  })
