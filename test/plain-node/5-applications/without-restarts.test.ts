/** examples/libraries/README.md with Django, CloudNativePG and a real kubelet. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { parse } from 'yaml'
import { objectsIn } from '../../support/control-plane/shipped.ts'
import type { Anything } from '../../support/kube.ts'
import { apply, get, kubectl, patch, retry } from '../../support/node/cluster.ts'
import { removeExamples } from '../../support/node/logins.ts'
import { codeOf } from '../../support/pages/code.ts'
import { ROOT } from '../../support/root.ts'
import { sized } from '../../support/soak.ts'
import { request, underLoad, urlOf } from '../load.ts'
import { withCloudNativePg, withOperator } from '../states.ts'

const LOGIN = '-n shop login billing'
/** Shorter than on the page. The test node's kubelet syncs every 10 seconds, or every minute with `SOAK=1`. */
const OVERLAP_SECONDS = sized({ usual: 60, soak: 180 })
const SUB_PATH_FILE = '/etc/username-by-sub-path'

/** The example's Cluster without its standby, and its AccountSet with a username that a URI must encode. */
async function database(): Promise<readonly object[]> {
  const example = await readFile(join(ROOT, 'examples/account-sets/cloudnative-pg-18.yaml'), 'utf8')
  const [cluster, accountSet]: readonly Anything[] = objectsIn(example)
  cluster.spec.instances = 1
  accountSet.spec.accounts[0].username = 'web@shop'
  return [cluster, accountSet]
}

/** The application of test/support/node/django, with the page's settings and pod template. */
function application(): readonly object[] {
  const metadata = { name: 'billing', namespace: 'shop' }
  const labels = { app: 'billing' }
  const settings = `from settings import *\n${codeOf('#no-restart-django')}`
  const { containers, volumes } = parse(codeOf('#no-restart-pod')).spec
  const container = {
    ...containers[0],
    image: 'dev.local/django:1',
    env: [
      ...containers[0].env,
      { name: 'PYTHONPATH', value: '/etc/settings' },
      { name: 'DJANGO_SETTINGS_MODULE', value: 'page_settings' },
    ],
    volumeMounts: [
      ...containers[0].volumeMounts,
      { name: 'settings', mountPath: '/etc/settings' },
      { name: 'database', mountPath: SUB_PATH_FILE, subPath: 'username' },
    ],
  }
  const gunicorn = ['gunicorn', '--bind=:8000', '--timeout=0', 'django.core.wsgi:get_wsgi_application()']
  const spec = {
    terminationGracePeriodSeconds: 3,
    initContainers: [{ ...container, name: 'migrate', command: ['python3', '-m', 'django', 'migrate'] }],
    containers: [{ ...container, command: ['python3', '-m', ...gunicorn] }],
    volumes: [...volumes, { name: 'settings', configMap: { name: 'billing' } }],
  }
  return [
    { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { 'page_settings.py': settings } },
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata,
      spec: { selector: labels, ports: [{ port: 80, targetPort: 8000 }] },
    },
    {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata,
      spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
    },
  ]
}

const passwords: string[] = []
let site: string

async function currentUri(): Promise<string> {
  const { data } = await get('-n shop secret billing')
  passwords.push(atob(data.password))
  return atob(data.uri)
}

async function containers(): Promise<readonly object[]> {
  const { items } = JSON.parse(await kubectl('-n shop get pods -o json'))
  return items.map(({ metadata, status }: Anything) => ({
    pod: metadata.uid,
    container: status.containerStatuses[0].containerID,
  }))
}

const python = (code: string, ...args: readonly string[]) =>
  kubectl('-n shop exec deployment/billing -c app -- python3 -c', code, ...args)

const failedLogins = async () =>
  (await kubectl('-n db logs billing-1 -c postgres')).match(/.*"user_name":"web.*"FATAL".*/g) ?? []

beforeAll(async () => {
  await removeExamples()
  await Promise.all([withOperator(), withCloudNativePg()])
  const login = parse(codeOf('#no-restart-login'))
  login.spec.overlapSeconds = OVERLAP_SECONDS
  await apply(['db', 'shop'].map((name) => ({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } })))
  await apply([...(await database()), login])
})
afterAll(removeExamples)

test('Django connects through the service file', { timeout: 900_000 }, async () => {
  await kubectl('-n db wait --for=condition=Ready --timeout=8m cluster/billing')
  await kubectl('-n shop wait --for=condition=Ready --timeout=5m login/billing')
  await apply(application())
  await kubectl('-n shop rollout status deployment/billing --timeout=5m')
  site = await urlOf('-n shop service billing')
  await retry(async () => expect(await request(site)).toEqual({ status: 200, body: 'web@shop-a' }))
})

test('a rotation under load restarts nothing and fails no request', { timeout: 900_000 }, async () => {
  const [before, oldUri] = [await containers(), await currentUri()]
  const answers = await underLoad(site, async () => {
    await patch(LOGIN, { spec: { rotation: { request: 1 } } })
    // The Login is already ready during the overlap.
    const waitFor = (condition: string) =>
      kubectl(`wait ${LOGIN} --timeout=6m`, `--for=jsonpath=${condition}`)
    await waitFor('{.status.conditions[?(@.type=="Ready")].reason}=Overlapping')
    await waitFor('{.status.conditions[?(@.type=="Ready")].reason}=Delivered')
  })

  expect(answers.filter(({ status }) => status !== 200)).toEqual([])
  expect([answers.at(0)?.body, answers.at(-1)?.body]).toEqual(['web@shop-a', 'web@shop-b'])
  expect(await failedLogins()).toEqual([])
  expect(await containers()).toEqual(before)

  // The old password is revoked, and the log does show a failed login.
  const connect = 'import sys, psycopg2; psycopg2.connect(sys.argv[1])'
  await expect(python(connect, oldUri)).rejects.toThrow('password authentication failed')
  await retry(async () => expect(await failedLogins()).not.toEqual([]))
})

test('a file that is mounted with subPath keeps its old content', async () => {
  const read = (path: string) => python('import sys; print(open(sys.argv[1]).read(), end="")', path)
  expect(await read('/etc/database/username')).toBe('web@shop-b')
  expect(await read(SUB_PATH_FILE)).toBe('web@shop-a')
})

test('no password is in a log, an Event or a status', async () => {
  await currentUri()
  const texts = await Promise.all([
    kubectl('-n mintonce logs -l app.kubernetes.io/name=mintonce --tail=-1'),
    kubectl('get accountsets,logins,events,credentials -A -o json'),
    kubectl('-n shop logs deployment/billing -c app'),
  ])
  expect(new Set(passwords).size).toBe(2)
  expect(passwords.filter((password) => texts.join().includes(password))).toEqual([])
})
