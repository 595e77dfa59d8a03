/**
 * The CronJobs of docs/databases/admin-user.md, with their own ServiceAccount and security context. A script stands in for each
 * provider's CLI, and the tests' kubectl for the kubectl image.
 */
import { randomBytes } from 'node:crypto'
import { realpathSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { type Anything, toDocuments } from '../../support/kube.ts'
import { apply, get, kubectl } from '../../support/node/cluster.ts'
import { IMAGES } from '../../support/node/images.ts'
import { open } from '../../support/node/install.ts'
import type { Followed } from '../../support/pages/follow.ts'
import { readObjects } from '../../support/pages/page.ts'
import { command } from '../../support/processes/command.ts'
import { installed } from '../../support/tools/path.ts'

const EXAMPLE = 'examples/admin-token'
const AZURE = {
  AZURE_CLIENT_ID: 'client',
  AZURE_TENANT_ID: 'tenant',
  AZURE_FEDERATED_TOKEN_FILE: '/federated',
}

/** It logs its arguments. */
const STAND_IN = `#!/bin/sh
echo "$(basename "$0") $*" >&2
[ "$1" = login ] && exit 0
printf '%s\\n' "$STAND_IN_TOKEN"
exit "$STAND_IN_CODE"
`

let page: Followed

/** With characters that JSON, printf and a shell could misread. */
const newToken = (): string => `host:5432/?a=%2F&b="\\'${randomBytes(1500).toString('base64')}`

async function withStandIns(recipe: string, token: string, exitCode = 0): Promise<readonly Anything[]> {
  const [serviceAccount, cronJob] = JSON.parse(JSON.stringify(await readObjects(`${EXAMPLE}/${recipe}`)))
  // Only the Jobs that a test creates may write the Secret.
  cronJob.spec.suspend = true
  cronJob.spec.jobTemplate.spec.backoffLimit = 0
  const { initContainers, containers, volumes } = cronJob.spec.jobTemplate.spec.template.spec
  const [[fetch], [store]] = [initContainers, containers]
  const env = {
    ...AZURE,
    PATH: '/stand-ins:/usr/bin:/bin',
    STAND_IN_TOKEN: token,
    STAND_IN_CODE: `${exitCode}`,
  }
  fetch.image = IMAGES.node
  fetch.env.push(...Object.entries(env).map(([name, value]) => ({ name, value })))
  fetch.volumeMounts.push({ name: 'stand-ins', mountPath: '/stand-ins' })
  Object.assign(store, { image: IMAGES.node, command: ['/kubectl'] })
  store.volumeMounts.push({ name: 'kubectl', mountPath: '/kubectl', readOnly: true })
  volumes.push(
    { name: 'stand-ins', configMap: { name: 'stand-ins', defaultMode: 0o555 } },
    { name: 'kubectl', hostPath: { path: realpathSync(installed('kubectl') ?? 'kubectl') } },
  )
  return [serviceAccount, cronJob]
}

/** Runs the CronJob now. */
async function runJob(name: string): Promise<{ readonly succeeded: boolean; readonly log: string }> {
  await kubectl(`-n db create job ${name} --from=cronjob/orders-admin-token`)
  await kubectl(`-n db wait job/${name} --timeout=3m --for=jsonpath={.status.conditions[0].type}`)
  const { status } = await get(`-n db job ${name}`)
  return {
    succeeded: !/^Fail/.test(status.conditions[0].type),
    log: await kubectl(`-n db logs job/${name} -c fetch`),
  }
}

const storedToken = async (): Promise<string> => atob((await get('-n db secret orders-admin')).data.password)

beforeAll(async () => {
  page = await open('examples/admin-token/README.md')
  const data = { aws: STAND_IN, gcloud: STAND_IN, az: STAND_IN }
  await apply([
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'db' } },
    { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'stand-ins', namespace: 'db' }, data },
  ])
})
afterAll(async () => {
  await kubectl('delete namespace db')
  await page?.remove()
})

test('the steps of the page store an RDS token, which appears in no log', async () => {
  const token = newToken()
  await writeFile(join(page.folder, EXAMPLE, 'rds.yaml'), toDocuments(await withStandIns('rds.yaml', token)))
  await page.run('#token-deploy')

  expect(await storedToken()).toBe(token)
  // The container runtime reads standard output and standard error separately, so their order varies.
  expect((await page.run('#token-log')).trim().split('\n').toSorted()).toEqual([
    'aws rds generate-db-auth-token --hostname orders.abcdefghijkl.eu-west-1.rds.amazonaws.com --port 5432 --username mintonce --region eu-west-1',
    'secret/orders-admin patched',
  ])
  expect(page.left()).toEqual([])
})

test.each([
  ['cloud-sql', 'gcloud sql generate-login-token\n'],
  [
    'azure',
    'az login --service-principal --username client --tenant tenant --federated-token @/federated --allow-no-subscriptions --output none\n' +
      'az account get-access-token --resource-type oss-rdbms --query accessToken --output tsv\n',
  ],
])('the recipe %s stores its token, and applying secret.yaml again keeps it', async (name, log) => {
  const token = newToken()
  await apply(await withStandIns(`${name}.yaml`, token))
  expect(await runJob(name)).toEqual({ succeeded: true, log })
  await kubectl(`apply -f ${EXAMPLE}/secret.yaml`)
  expect(await storedToken()).toBe(token)
})

test.each([
  ['fails', 'an error message', 1],
  ['prints-nothing', '', 0],
])('the previous token stays if the CLI %s', async (name, output, exitCode) => {
  const before = await storedToken()
  await apply(await withStandIns('rds.yaml', output, exitCode))
  expect(await runJob(name)).toMatchObject({ succeeded: false })
  expect(await storedToken()).toBe(before)
})

test.each([
  ['patch secret/orders-admin', 'yes'],
  ['delete secret/orders-admin', 'no'],
  ['get secret/other', 'no'],
  ['patch secret/other', 'no'],
  ['list secrets', 'no'],
  ['create secrets', 'no'],
])('checks whether the ServiceAccount may %s: %s', async (request, answer) => {
  const as = '--as=system:serviceaccount:db:orders-admin-token'
  const { stdout } = await command('kubectl', ['auth', 'can-i', '-n', 'db', as, ...request.split(' ')])
  expect(stdout.trim()).toBe(answer)
})
