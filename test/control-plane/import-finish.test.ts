/** `mintonce import finish` with the real controllers: skipped steps, edited folders, interruptions and concurrent runs. */
import { mkdir, writeFile } from 'node:fs/promises'
import { describe, expect, test, vi } from 'vitest'
import { GROUP } from '../support/control-plane/aggregated.ts'
import type { Anything } from '../support/kube.ts'
import { startProgram } from '../support/processes/program.ts'
import { timeFor } from '../support/soak.ts'
import { type Migration, type Strategy, setUpMigrations } from './import-migration.ts'
import { attempt, editFile, follow, pathOf, run, type Shop, SOON, shellOf } from './import-shop.ts'

vi.setConfig({ testTimeout: timeFor(600_000) })

const STRATEGIES: readonly Strategy[] = ['alternate', 'keep', 'dual-password']
const start = setUpMigrations()

/** It changes with any write that `finish` could make, and not with a controller's report. */
async function readFingerprint({ shop, readLogin, readFile }: Migration) {
  const { items } = await shop.cluster.place.admin.get(`/api/v1/namespaces/${shop.name}/secrets`)
  const secrets = items.map(({ data }: { data: object }) => data)
  return {
    secrets,
    generation: (await readLogin())?.metadata.generation,
    file: await readFile('logins.yaml'),
  }
}

/** Returns the flag for a user who may read everything, and write nothing. */
async function createReader(shop: Shop): Promise<string> {
  const { name, cluster } = shop
  const rules = [{ apiGroups: ['*'], resources: ['*'], verbs: ['get', 'list'] }]
  await cluster.place.admin.create('/apis/rbac.authorization.k8s.io/v1/clusterroles', {
    metadata: { name },
    rules,
  })
  await run(
    shop,
    `kubectl create clusterrolebinding ${name} --clusterrole=${name} --serviceaccount=${name}:default ${cluster.flags}`,
  )
  return `--kubeconfig=${await cluster.kubeconfigOf(name, 'default')}`
}

async function whileControllersPause({ cluster }: Shop, work: () => Promise<void>): Promise<void> {
  for (const { pid } of cluster.controllers) process.kill(-pid, 'SIGSTOP')
  try {
    await work()
  } finally {
    for (const { pid } of cluster.controllers) process.kill(-pid, 'SIGCONT')
  }
}

describe.each(STRATEGIES)('%s', (strategy) => {
  test('finish changes nothing after a skipped step, and completes after an interruption at each of its own', async () => {
    const migration = await start(strategy)
    const { shop, lineOf, canLogIn, oldCredentials } = migration
    const steps = await migration.plan()
    const move = steps.findIndex(({ title }) => title.startsWith('Move the applications'))
    await follow(shop, steps.slice(0, move))

    const before = await readFingerprint(migration)
    const early = await attempt(shop, lineOf('finish'))
    expect(early.stdout).toContain(`[old-password:${shop.name}/deployment/${shop.name}-web]`)
    expect(early).toMatchObject({ code: 1, stderr: expect.stringContaining('nothing was changed') })
    expect(await readFingerprint(migration)).toEqual(before)

    await follow(shop, steps.slice(move, -1))
    await vi.waitFor(() => run(shop, `${lineOf('verify')} --ready`), SOON)
    expect(await run(shop, lineOf('verify'))).toContain(`Next step: ${lineOf('finish')}\n`)

    // It has updated logins.yaml, and ends at its first write to the cluster.
    const denied = await attempt(shop, `mintonce import finish ${shop.name} ${await createReader(shop)}`)
    expect(denied).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/cannot be revoked|could not (create|change)/),
    })
    const written = await readFingerprint(migration)
    expect(written.file === before.file).toBe(strategy === 'alternate')

    // It has written to the cluster, and waits for the controllers.
    await whileControllersPause(shop, async () => {
      const finish = await startProgram(['sh', '-c', lineOf('finish')], shellOf(shop))
      await vi.waitFor(async () => expect(await readFingerprint(migration)).not.toEqual(written), SOON)
      await finish.stop('SIGKILL')
      const impatient = await attempt(shop, `${lineOf('finish')} --timeout=1s`)
      expect(impatient.code, impatient.stdout).toBe(1)
      expect(await canLogIn(oldCredentials)).toBe(true)
    })

    await run(shop, lineOf('finish'))
    await migration.expectFinished()
    const finished = await readFingerprint(migration)
    await run(shop, lineOf('finish'))
    expect(await readFingerprint(migration)).toEqual(finished)
  })

  test('two concurrent runs revoke the old password with at most one rotation', async () => {
    const migration = await start(strategy)
    const { shop, lineOf } = migration
    await follow(shop, (await migration.plan()).slice(0, -1))
    const runs = await Promise.all([attempt(shop, lineOf('finish')), attempt(shop, lineOf('finish'))])
    // The slower one may see the first rotation's rollout, which is a finding, or lose its session to the revocation.
    const [first, second] = runs.toSorted((a, b) => a.code - b.code)
    expect(first?.code, JSON.stringify(runs)).toBe(0)
    if (second?.code !== 0) expect(second?.stderr).toMatch(/nothing was changed|another command revokes/)
    await migration.expectFinished()
    const { metadata, status } = await migration.readLogin()
    expect([metadata.generation, status.active.revision]).toEqual(
      strategy === 'dual-password' ? [2, 2] : [1, 1],
    )
  })
})

test('with --server, finish revokes as the user of the token, and changes nothing with a wrong one', async () => {
  const migration = await start('alternate')
  const { shop, lineOf, canLogIn, oldCredentials } = migration
  const { plane, entry } = shop.cluster.place
  await follow(shop, (await migration.plan()).slice(0, -1))
  await vi.waitFor(() => run(shop, `${lineOf('verify')} --ready`), SOON)
  const finishWith = (audience: string) =>
    `kubectl -n mintonce create token mintonce-logins --audience ${audience} | MINTONCE_API_GROUP=${GROUP} ${lineOf('finish')} --server https://localhost:${entry.port} --ca-file ${plane.caFile} --token-file /dev/stdin`

  expect(await attempt(shop, finishWith('other'))).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/audience "mintonce".*Nothing was changed/),
  })
  expect(await canLogIn(oldCredentials)).toBe(true)

  await run(shop, finishWith('mintonce'))
  await migration.expectFinished()
  const { items } = await shop.cluster.place.admin.get(
    `/apis/${GROUP}/v1alpha1/namespaces/${shop.name}/credentials`,
  )
  expect(items.map(({ status }: Anything) => status.password)).toContainEqual(
    expect.objectContaining({ origin: 'Revoked', by: 'system:serviceaccount:mintonce:mintonce-logins' }),
  )
})

/** Rotates once, and expects that the folder then matches the cluster. */
async function expectFolderIsCurrent(migration: Migration): Promise<void> {
  const { shop, readLogin, application } = migration
  const { name, cluster } = shop
  const pod = application.newestPod()
  await run(shop, `mintonce rotate ${(await readLogin()).metadata.name} -n ${name} --wait ${cluster.flags}`)
  await expect(pod.connect()).rejects.toThrow()

  const before = await readFingerprint(migration)
  await run(shop, `mintonce check ${name}/*.yaml`)
  await run(shop, `kubectl diff -k ${name} ${cluster.flags}`)
  expect(await attempt(shop, `kubectl apply -k ${name} ${cluster.flags}`)).toMatchObject({
    code: 0,
    stderr: '',
  })
  expect(await readFingerprint(migration)).toEqual(before)
  await migration.expectFinished()
}

test('a kept PostgreSQL user has no Login until finish, and then rotates', async () => {
  const migration = await start('keep')
  const { shop, lineOf, readFile } = migration
  const { name, cluster } = shop
  const steps = await migration.plan()
  expect(await readFile('logins.yaml')).toMatch(/^#.*\n$/)
  await run(shop, `mintonce check ${name}/*.yaml`)

  // The application's own kustomization includes the folder and its component.
  await mkdir(pathOf(shop, '../overlay'))
  const kustomization = {
    resources: ['web.json', `../${name}`],
    components: [`../${name}/components/${name}`],
  }
  await writeFile(pathOf(shop, '../overlay/kustomization.yaml'), JSON.stringify(kustomization))
  await writeFile(pathOf(shop, '../overlay/web.json'), JSON.stringify(migration.application.manifest))
  const built = await run(shop, 'kubectl kustomize overlay')
  expect(built.match(/^kind: .*/gm)?.toSorted()).toEqual(['kind: AccountSet', 'kind: Deployment'])
  expect(built).toContain(`name: ${name}-web-login`)

  const prepare = steps.findIndex(({ lines }) => lines.includes(lineOf('prepare')))
  const unapplied = await attempt(shop, lineOf('verify'))
  expect(unapplied.stderr).toContain(`kubectl apply -k ${name} ${cluster.flags}`)
  await follow(shop, steps.slice(0, prepare))
  const unprepared = await attempt(shop, lineOf('verify'))
  expect(unprepared.stdout).toContain(`${lineOf('prepare')}\n`)
  expect(unprepared.code).toBe(1)
  await run(shop, lineOf('prepare'))
  await follow(shop, steps.slice(prepare, -1))
  expect(await migration.readLogin()).toBeUndefined()

  // After either edit, the first rotation would not reach the application.
  const final = await readFile('last-step/logins.yaml')
  for (const [edited, message] of [
    [final.replace('  secret:\n', '  secret:\n    name: other\n'), 'remove its spec.secret.name'],
    [final.replace('DATABASE_URL:', 'URL:'), 'would keep the old password in DATABASE_URL'],
  ] as const) {
    await editFile(shop, 'last-step/logins.yaml', () => edited)
    const before = await readFingerprint(migration)
    expect(await attempt(shop, lineOf('finish'))).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(message),
    })
    expect(await readFingerprint(migration)).toEqual(before)
  }
  await editFile(shop, 'last-step/logins.yaml', () => final)
  expect(migration.failures).toEqual([])

  expect(await follow(shop, steps.slice(-1))).toContain('The server rejects the old one.')
  expect(await readFile('logins.yaml')).toBe(final)
  expect(await run(shop, lineOf('prepare'))).toContain('exists, and writes its own Secret')
  await expectFolderIsCurrent(migration)
})

test('an edit of logins.yaml survives finish on MariaDB', async () => {
  const migration = await start('dual-password')
  const { shop } = migration
  const steps = await migration.plan()
  const edit =
    '  # For the dashboard.\n  secret:\n    labels: { team: shop }\n    data: { DSN: "{username}:{password}" }\n'
  await editFile(shop, 'logins.yaml', (text) => text + edit)
  await follow(shop, steps)

  expect(await migration.readFile('logins.yaml')).toContain(edit)
  expect((await migration.readLogin()).spec.secret).toMatchObject({
    labels: { team: 'shop' },
    data: { DSN: '{username}:{password}' },
  })
  await expectFolderIsCurrent(migration)
})
