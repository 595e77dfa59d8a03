/** The README's Login and docs/applications/logins-and-rotation.md, with real engines and pods. */
import { readFile } from 'node:fs/promises'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import type { Anything } from '../../support/kube.ts'
import { apply, get, kubectl, patch, retry } from '../../support/node/cluster.ts'
import { IMAGES } from '../../support/node/images.ts'
import { uninstallLogins } from '../../support/node/logins.ts'
import type { Followed } from '../../support/pages/follow.ts'
import { readObjects } from '../../support/pages/page.ts'
import { sized } from '../../support/soak.ts'
import { openAfterReadme, withMariadb, withReadmeCluster } from '../states.ts'

/** postgresql-roles.test.ts always rotates there and back. */
const ROTATIONS = sized({ usual: 1, soak: 5 })

/** An application that connects five times a second, and goes on for six seconds after it is told to stop. */
function slowToStop(metadata: Anything, image: string, connect: string, from: object) {
  const labels = { app: metadata.name }
  const container = {
    name: 'app',
    image,
    command: ['sh', '-c', `trap '' TERM; while :; do ${connect} && touch /tmp/ready; sleep 0.2; done`],
    readinessProbe: { exec: { command: ['test', '-e', '/tmp/ready'] }, periodSeconds: 1 },
    ...from,
  }
  const template = {
    metadata: { labels },
    spec: { terminationGracePeriodSeconds: 6, containers: [container] },
  }
  const spec = {
    replicas: 2,
    strategy: { rollingUpdate: { maxSurge: 2 } },
    selector: { matchLabels: labels },
    template,
  }
  return { apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec }
}

const psql = (namespace: string, uri: string, sql = 'select session_user') =>
  kubectl(`-n ${namespace} exec orders-1 -c postgres -- psql ${uri} -qAtc`, sql).then(
    (text) => text.trim(),
    String,
  )
const refusals = async (namespace: string) =>
  (await kubectl(`-n ${namespace} logs orders-1 -c postgres`)).match(
    /.*(authentication failed|not permitted to log in).*/g,
  ) ?? []

let page: Followed
const passwords: string[] = []

async function delivered(secret: string): Promise<Record<string, string>> {
  const { data } = await get(secret)
  passwords.push(atob(data.password))
  return Object.fromEntries(Object.keys(data).map((key) => [key, atob(data[key])]))
}

async function rotate(login: string, request: number): Promise<void> {
  await patch(login, { spec: { rotation: { request } } })
  await kubectl(`wait --for=condition=Ready --timeout=3m ${login}`)
}

beforeAll(async () => {
  await withReadmeCluster()
  await uninstallLogins()
  page = await openAfterReadme('docs/applications/logins-and-rotation.md')
})
afterAll(async () => {
  await kubectl('delete --ignore-not-found namespace tenant-shop tenant-db')
  await page?.remove()
})

test("the README's application comes up, logs in, and is rotated", async () => {
  // Only the last test needs its pods again, and their logins and probes keep the node busy.
  onTestFinished(async () => void (await kubectl('-n shop scale --replicas=0 deployment orders')))
  expect((await page.run('#readme-for-application')).match(/^web-.$/gm)).toEqual(['web-a', 'web-b'])
  expect(await refusals('db')).toEqual([])
  await delivered('-n shop secret orders-login')
  expect(await kubectl('-n shop get login orders -o wide')).toMatch(
    /holds the password of db\/orders.web-b\s/,
  )
  expect(await page.run('#logins-check')).toMatch(/^(.*: ok: .*\n){2}$/)
})

test('manifests that are applied in reverse order rotate without failed connections to PostgreSQL', async () => {
  const examples = await Promise.all(
    ['database', 'shop'].map((name) => readObjects(`examples/logins/${name}.yaml`)),
  )
  const objects: Anything[] = JSON.parse(
    JSON.stringify(examples.flat()).replace(/\b(shop|db)\b/g, 'tenant-$1'),
  )
  const [app] = objects.splice(-1)
  const envFrom = [{ secretRef: { name: 'orders-login' } }]
  objects.push(
    slowToStop(app.metadata, IMAGES.postgres, 'psql "$DATABASE_URL" -Atc "select session_user"', {
      envFrom,
    }),
  )
  await apply(
    objects.reverse().sort((a, b) => Number(b.kind === 'Namespace') - Number(a.kind === 'Namespace')),
  )
  await kubectl('-n tenant-shop rollout status deployment/orders --timeout=5m')
  expect((await get('-n tenant-shop deployment orders')).metadata.generation).toBe(1)

  const userAfter = (rotations: number) => (rotations % 2 ? 'web-b' : 'web-a')
  const uris: string[] = []
  for (let round = 0; round <= ROTATIONS; round += 1) {
    if (round > 0) await rotate('-n tenant-shop login/orders', round + 1)
    const { DATABASE_URL: uri = '', username } = await delivered('-n tenant-shop secret orders-login')
    const alter = round > 0 ? `alter table made_${round - 1} add column more int;` : ''
    expect(await psql('tenant-db', uri, `create table made_${round} (); ${alter} select session_user`)).toBe(
      username,
    )
    expect(username).toBe(userAfter(round))
    uris.push(uri)
  }
  expect(await refusals('tenant-db')).toEqual([])
  await retry(async () =>
    expect(await kubectl('-n tenant-shop logs deployment/orders')).toMatch(
      new RegExp(`^(${userAfter(ROTATIONS)}\n){5,}$`),
    ),
  )

  for (const old of uris.slice(0, -1)) expect(await psql('tenant-db', old)).toContain('authentication failed')
  // The log does show a refusal.
  await retry(async () => expect((await refusals('tenant-db')).length).toBeGreaterThanOrEqual(ROTATIONS))
  await kubectl('delete namespace tenant-shop tenant-db --wait=false')
})

test("an application moves from its role's Secret to a Login without downtime", async () => {
  // A Cluster as CloudNativePG makes it: it has no managed roles, and its owner can log in.
  await patch('-n db cluster orders', { spec: { managed: null } })
  onTestFinished(async () => {
    await kubectl('-n db delete --ignore-not-found databaserole app')
    await kubectl('apply -f examples/logins/database.yaml')
  })
  await kubectl('-n db exec orders-1 -c postgres -- psql -c', 'alter role app login')
  const env = [{ name: 'URI', valueFrom: { secretKeyRef: { name: 'orders-app', key: 'uri' } } }]
  await apply([
    slowToStop(
      { name: 'reports', namespace: 'db' },
      IMAGES.postgres,
      'psql "$URI" -Atc "select session_user, user"',
      { env },
    ),
  ])
  // Without its Deployment, the Login would have a warning in the later tests of doctor.
  onTestFinished(async () => void (await kubectl('-n db scale --replicas=0 deployment reports')))
  await kubectl('-n db rollout status deployment/reports --timeout=3m')
  const guide = await openAfterReadme('docs/databases/importing-an-existing-database.md')
  onTestFinished(guide.remove)
  await guide.run('#logins-move')
  expect(await kubectl('-n db logs deployment/reports')).toMatch(/^(reports\|app\n)+$/)
  expect(await refusals('db')).toEqual([])
  const old = atob((await get('-n db secret orders-app')).data.uri)
  await retry(async () => expect(await psql('db', old)).toContain('not permitted to log in'))
  expect(await psql('db', (await delivered('-n db secret reports-login')).uri ?? '')).toBe('reports')
})

test('MariaDB, which does not report applied passwords, rotates without downtime', async () => {
  await withMariadb()
  const [secret, user] = (await readFile('examples/any-cluster/mariadb.yaml', 'utf8')).split('---\n')
  const consent = 'annotations:\n    credentials.cozystack.io/deliver-to: shop/cart'
  for (const name of ['cart-a', 'cart-b'])
    await apply(`${secret?.replace('annotations:', consent)}---\n${user}`.replaceAll(/\bweb\b/g, name))
  const metadata = { name: 'cart', namespace: 'shop' }
  const spec = { credentials: { namespace: 'default', names: ['shop.cart-a', 'shop.cart-b'] } }
  const client = 'mariadb -h shop.default -Ne "select current_user"'
  await apply([
    { apiVersion: 'delivery.credentials.cozystack.io/v1alpha1', kind: 'Login', metadata, spec },
    slowToStop(metadata, IMAGES.mariadb, `${client} -u "$username" -p"$password"`, {
      envFrom: [{ secretRef: { name: 'cart' } }],
    }),
  ])
  onTestFinished(async () => {
    await kubectl('-n shop delete deployment/cart login/cart')
    // The accounts outlive the namespace `shop`, and `doctor` would warn about a password without a Login.
    for (const name of spec.credentials.names) await kubectl(`revoke ${name}`)
  })
  await kubectl('-n shop rollout status deployment/cart --timeout=3m')
  const old = await delivered('-n shop secret cart')
  await rotate('-n shop login/cart', 1)
  await delivered('-n shop secret cart')
  expect(await kubectl('-n shop logs deployment/cart')).toMatch(/^(cart-b@%\n)+$/)
  const denied = async () => (await kubectl('logs shop-0')).match(/Access denied for user 'cart.*/g) ?? []
  expect(await denied()).toEqual([])
  const tryOld = () =>
    kubectl('-n shop exec deployment/cart -- sh -c', `${client} -u ${old.username} -p${old.password}`)
  await retry(() => expect(tryOld()).rejects.toThrow('Access denied'))
  await retry(async () => expect(await denied()).not.toEqual([]))
})

test('no password is in a log, an Event, a status or an account Secret', async () => {
  const texts = await Promise.all([
    kubectl('-n mintonce logs -l app.kubernetes.io/name=mintonce --tail=-1'),
    kubectl('get logins,events,deployments,pods,credentials -A -o json'),
    kubectl('get secrets -A -o json -l !delivery.credentials.cozystack.io/login'),
  ])
  expect(texts[0]).toContain('"reason":"Retired"')
  expect(passwords.length).toBeGreaterThan(ROTATIONS + 3)
  expect(
    passwords.flatMap((each) => [each, btoa(each)]).filter((each) => texts.join().includes(each)),
  ).toEqual([])
})

test('a rotation returns to the first account, and --once reports the same state', async () => {
  await kubectl('-n shop scale --replicas=1 deployment orders')
  await kubectl('-n shop rollout status deployment/orders --timeout=3m')
  await rotate('-n shop login/orders', 3)
  expect(await kubectl('-n shop logs deployment/orders --tail=1')).toBe('web-a\n')
  const guide = await openAfterReadme('docs/applications/gitops-and-helm-hooks.md')
  onTestFinished(guide.remove)
  expect(await guide.run('#logins-once')).toMatch(/^shop\/orders +Delivered/m)
  expect(guide.left('logins')).toEqual([])
  expect(page.left('logins')).toEqual([])
})
