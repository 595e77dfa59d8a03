/** Today's helper on the Logins of format 4, while an operator serves their accounts. */
import { expect, onTestFinished } from 'vitest'
import type { Client } from '../../support/databases/server.ts'
import { collectionOf, fixture, loaderOf } from '../../support/fixtures.ts'
import { type Admin, type Anything, decode } from '../../support/kube.ts'
import { startProgram } from '../../support/processes/program.ts'
import type { RealCluster } from '../control-plane.ts'
import { isAlive, SOON, type StoredServer } from '../stored-server.ts'

interface Site {
  readonly engine: string
  readonly server: StoredServer
  readonly sessions: ReadonlyMap<string, Client>
}

const { madeAt, items: samples }: { madeAt: string; items: Anything[] } = fixture('logins', 4)

const UNSEEN = 'no helper has seen this Login since it was loaded'
const HOUR_MS = 3_600_000

async function loadSample(admin: Admin, { name, objects }: Anything): Promise<void> {
  await admin.create('/api/v1/namespaces', { metadata: { name } })
  await expect
    .poll(() => admin.find(`/api/v1/namespaces/${name}/serviceaccounts/default`), SOON)
    .toBeDefined()
  const load = loaderOf(admin)
  for (const object of structuredClone(objects)) {
    if (object.kind === 'Deployment') delete object.status
    // A new message shows that the helper has finished a pass, even if it found nothing to do.
    if (object.kind === 'Login')
      for (const condition of object.status.conditions ?? []) condition.message = UNSEEN
    await load(object)
  }
}

/** Without messages, which may be reworded, and generations, which start again in a new cluster. */
const comparable = (status: object) =>
  JSON.parse(JSON.stringify(status), (key, value) =>
    /^(message|observedGeneration)$/.test(key) ? undefined : value,
  )

async function follow(
  admin: Admin,
  sites: readonly Site[],
  { name, objects, oldLogin }: Anything,
): Promise<void> {
  const [login, secret] = ['Login', 'Secret'].map((wanted) =>
    objects.find(({ kind }: Anything) => kind === wanted),
  )
  const { server, sessions } = sites.find(({ engine }) => engine === login.spec.credentials.namespace) as Site
  const readStatus = async () => (await admin.get(`${collectionOf(login)}/orders`)).status
  const readSecret = () => admin.get(`/api/v1/namespaces/${name}/secrets/orders`)
  const reaches = (reason: string) =>
    expect
      .poll(async () => (await readStatus()).conditions?.[0], { ...SOON, interval: 250, message: name })
      .toMatchObject({ reason, message: expect.not.stringContaining(UNSEEN) })

  // A Login without a Secret is in its first delivery. All others have to wait, or have nothing to do.
  const reason = secret ? login.status.conditions[0].reason : 'Delivered'
  await reaches(reason)
  if (secret) {
    expect(comparable(await readStatus()), name).toEqual(comparable(login.status))
    expect((await readSecret()).metadata.annotations, name).toEqual(secret.metadata.annotations)
  }

  if (reason === 'WaitingForSessions') {
    const { username, password } = oldLogin
    expect(await isAlive(sessions.get(username)), name).toBe(true)
    sessions.get(username)?.close()
    await reaches('Delivered')
    expect(await server.admits(username, password), name).toBe(false)
    expect(await server.passwordChanges(username), name).toEqual(['ended'])
  }

  const { data } = await readSecret()
  if (secret) expect(data, name).toEqual(secret.data)
  expect(await server.admits(decode(data.username), decode(data.password)), name).toBe(true)
}

export async function expectLoginsTakenOver(
  { admin, helperAt }: RealCluster,
  sites: readonly Site[],
): Promise<void> {
  await Promise.all(samples.map((sample) => loadSample(admin, sample)))
  const helper = await startProgram(helperAt('today', Date.parse(madeAt) + HOUR_MS), {})
  onTestFinished(async () => void (await helper.stop()))
  await Promise.all(samples.map((sample) => follow(admin, sites, sample)))
}
