import { beforeAll, expect, onTestFinished, test } from 'vitest'
import type { ReportedFinding } from '../../../cli/doctor/finding.ts'
import type { Anything } from '../../support/kube.ts'
import { apply, get, kubectl, retry } from '../../support/node/cluster.ts'
import { readText } from '../../support/pages/page.ts'
import { command, succeed } from '../../support/processes/command.ts'
import { startDoctor } from '../examine.ts'
import { EXAMPLES, openAfterReadme, withLogins, withoutOperator, withReadmeCluster } from '../states.ts'

const { KUBECONFIG: path = '' } = process.env
const DEPLOYMENT = 'deployment/mintonce-apiserver'
const IN = 'kubectl -n mintonce'
const shell = (line: string) => succeed('sh', ['-ec', line])

const { complaints, reports, requests } = startDoctor()

/** Each run of doctor reads most of the cluster. */
const PAUSE_MS = 1500

const isClean = () => retry(async () => expect(await complaints()).toEqual([]), PAUSE_MS)

/** What the user did, the only error that `doctor` may find, and the repair if its remedy is not a command. */
const BREAKAGES: readonly (readonly [string, string, RegExp, string?])[] = [
  [
    'a misspelt setting',
    `${IN} set env ${DEPLOYMENT} MINTONCE_LOGLEVEL=debug`,
    /^pods .* MINTONCE_LOGLEVEL: there is no such setting/,
  ],
  [
    'an image that does not exist',
    `${IN} set image ${DEPLOYMENT} mintonce=registry.invalid/mintonce:9`,
    /^pods .* cannot pull the image registry.invalid/,
  ],
  [
    'too little memory',
    `${IN} set resources ${DEPLOYMENT} --requests=memory=16Mi --limits=memory=16Mi`,
    /^pods .* out of memory \(limit: 16Mi\)/,
  ],
  [
    'a node selector that no node has',
    `${IN} patch ${DEPLOYMENT} -p '{"spec":{"template":{"spec":{"nodeSelector":{"pool":"system"}}}}}'`,
    /^pods .* no node can take a pod: .*selector/,
    `${IN} rollout undo ${DEPLOYMENT}`,
  ],
  [
    'a label on the Service that the pods lack',
    `${IN} patch service mintonce-apiserver -p '{"spec":{"selector":{"team":"db"}}}'`,
    /^api service\/mintonce-apiserver has no endpoints: it selects team=db/,
  ],
  [
    'a quota that leaves no room for a rollout',
    `${IN} create quota small --hard=pods=1 && ${IN} rollout restart ${DEPLOYMENT}`,
    /^pods .* cannot create pods: .*quota: small/,
    `${IN} delete quota small`,
  ],
  [
    'a deleted ClusterRoleBinding',
    'kubectl delete clusterrolebinding mintonce',
    /^rights clusterrolebinding\/mintonce is missing.* create subjectaccessreviews/,
  ],
  ['a deleted CA', `${IN} delete secret mintonce-ca`, /^certificate secret\/mintonce-ca is missing/],
  [
    'a deleted admission policy',
    'kubectl delete validatingadmissionpolicybinding mintonce-secrets',
    /^policies validatingadmissionpolicybinding\/mintonce-secrets is missing/,
  ],
  [
    'an account without its label',
    'kubectl label secret orders.web.account credentials.cozystack.io/account-',
    /^accounts secret\/orders.web.account in default it needs the label/,
  ],
  ['no replicas', `${IN} scale ${DEPLOYMENT} --replicas=0`, /^pods .* is scaled to 0 replicas/],
]

const describeErrors = (findings: readonly ReportedFinding[]) =>
  findings.flatMap(({ level, check, object, problem }) =>
    level === 'error' ? `${check} ${object} ${problem}` : [],
  )

beforeAll(async () => {
  await withoutOperator()
  await withReadmeCluster()
  await withLogins()
  // The node's API server has a random port. Its network enforces no policy, so this is only a warning.
  for (const { check, remedy } of await complaints()) if (check === 'network') await shell(remedy)
})

test('warns only about a manifest that contains a password', async () => {
  const [secret = ''] = (await readText(`${EXAMPLES}/postgres.yaml`)).split('---')
  await apply(`${secret.replace('orders.web', 'leftover')}  password: changeme\n`)
  await kubectl('mint leftover')
  await retry(async () => {
    const found = await complaints()
    expect(found.filter(({ object }) => object !== 'secret/leftover.account in default')).toEqual([])
    expect(found[0]?.remedy).toMatch(/^remove the key from the manifest/)
  })
  // It becomes a migrated password, which the last test looks for.
  await kubectl('delete secret leftover.account')
  await kubectl(
    'create secret generic leftover.account --from-literal=username=old --from-literal=password=chosen-by-hand',
  )
  await kubectl('annotate secret leftover.account credentials.cozystack.io/format=plaintext')
  await kubectl('label secret leftover.account credentials.cozystack.io/account=true')
  const page = await openAfterReadme('docs/operations/troubleshooting.md', (block) =>
    block.replaceAll('mintonce doctor', `$& --kubeconfig ${path}`),
  )
  onTestFinished(page.remove)
  expect(await page.run('#doctor-run')).toMatch(/Logins: [1-9].*\n\nerror: 0, warning: 0, skipped: 0/)
})

test.for(BREAKAGES)('%s', async ([, breakage, cause, repair]) => {
  await shell(breakage)
  const [{ remedy = '' } = {}] = await retry(async () => {
    const found = await complaints()
    expect(describeErrors(found)).toEqual([expect.stringMatching(cause)])
    return found
  }, PAUSE_MS)
  await shell(repair ?? remedy)
  await isClean()
})

test('with selected namespaces, reports a missing binding and a misnamed one', async () => {
  await kubectl('delete clusterrolebinding mintonce:accounts')
  await kubectl(
    '-n db create rolebinding mintonce --clusterrole=mintonce:accounts --serviceaccount=mintonce:mintonce',
  )
  const found = await retry(async () => {
    const found = await complaints()
    expect(describeErrors(found)).toEqual([
      expect.stringMatching(/namespace\/db its RoleBinding is not named mintonce:accounts/),
      expect.stringMatching(/namespace\/default it has accounts, but no binding/),
    ])
    return found
  })
  for (const { level, remedy } of found) if (level === 'error') await shell(remedy)
  await isClean()
})

test("a namespace's admin gets the checks of its accounts", async () => {
  await kubectl('-n db create rolebinding dba --clusterrole=admin --user=dba')
  await kubectl('-n db annotate secret orders.web-a.account credentials.cozystack.io/max-ttl=soon')
  onTestFinished(
    async () =>
      void (await kubectl('-n db annotate secret orders.web-a.account credentials.cozystack.io/max-ttl-')),
  )
  await retry(async () => {
    const found = await complaints('db', 'dba')
    expect(describeErrors(found)).toEqual([
      expect.stringMatching(/orders.web-a.account in db .*max-ttl must be/),
    ])
    expect(found).toContainEqual(
      expect.objectContaining({ level: 'skipped', problem: expect.stringContaining('get deployments') }),
    )
  })
  const args = ['doctor', '--kubeconfig', path, '-n', 'db', '-o', 'json']
  const { code, stdout } = await command('mintonce', args)
  expect([code, JSON.parse(stdout).findings[0].check]).toEqual([1, 'accounts'])
})

test('sends only read requests, and prints no Secret values', async () => {
  expect([...requests].sort()).toEqual(['GET', 'POST /apis/authorization.k8s.io/v1/subjectaccessreviews'])
  const values: string[] = (await get('secrets --all-namespaces')).items.flatMap(({ data = {} }: Anything) =>
    // Shorter values are names and ports.
    Object.values<string>(data).flatMap((value) =>
      atob(value).length > 12 ? [value, atob(value).trim()] : [],
    ),
  )
  expect(values).toContain('chosen-by-hand')
  expect(values).toContain((await get('-n shop secret orders-login')).data.password)
  const shown = reports.flatMap((finding) => Object.values(finding)).join('\n')
  expect(values.filter((value) => shown.includes(value))).toEqual([])
})
