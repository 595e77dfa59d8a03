/** The chart's objects for monitoring, and its alerts in promtool. */
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, describe, expect, test } from 'vitest'
import { createLoginMetrics } from '../../controllers/logins/metrics.ts'
import { DEGRADED_REASONS } from '../../dev/reference/tables/login.ts'
import { scratchFolder } from '../../dev/release/common.ts'
import { objectsIn } from '../support/control-plane/shipped.ts'
import type { Anything } from '../support/kube.ts'
import { keysOf, readPage } from '../support/pages/page.ts'
import { command } from '../support/processes/command.ts'
import { alertsIn, buildChart, EVERYTHING, installPrometheus, jobsIn, ofKind } from './prometheus.ts'

await installPrometheus()
const scratch = await scratchFolder()
afterAll(() => scratch.remove())
const render = await buildChart(scratch.path)
const objects = await render(EVERYTHING)
const plain = await render({})
const onKnative = await render({ ...EVERYTHING, variant: 'knative' })

const readInstallFile = async (name: string) =>
  objectsIn(await readFile(join(scratch.path, `install-${name}.yaml`), 'utf8'))
const writeRules = (file: string, from: readonly Anything[]) =>
  writeFile(join(scratch.path, file), JSON.stringify(ofKind(from, 'PrometheusRule')[0].spec))
await writeRules('rules.json', objects)
await writeRules('knative-chart.json', onKnative)
await writeRules('knative-kustomize.json', await readInstallFile('monitoring-knative'))

const nameOf = ({ kind, metadata }: Anything) => `${kind}/${metadata.name}`
const promtool = (line: string) => command('promtool', line.split(' '), { cwd: scratch.path })

test.each([
  [{ serviceMonitor: true }, ['ServiceMonitor/mintonce-apiserver']],
  [{ alerts: true, labels: null }, ['PrometheusRule/mintonce']],
  [{ dashboard: true }, ['ConfigMap/mintonce-dashboard']],
])('without the Login controller and the operator, monitoring: %j adds %j', async (monitoring, added) => {
  const before = plain.map(nameOf)
  expect((await render({ monitoring })).map(nameOf).filter((name) => !before.includes(name))).toEqual(added)
})

test('the chart has the objects of install-monitoring.yaml, with the templates of Prometheus intact', async () => {
  const shipped = await readInstallFile('monitoring')
  expect(shipped).toHaveLength(7)
  expect(objects).toEqual(expect.arrayContaining([...shipped]))
})

test('labels go on the objects that Prometheus selects', async () => {
  const monitoring = { ...EVERYTHING.monitoring, labels: { release: 'stack' } }
  const labelled = (await render({ ...EVERYTHING, monitoring })).filter(
    ({ metadata }) => metadata.labels?.release,
  )
  expect(labelled.map(({ kind }) => kind).sort()).toEqual([
    'PrometheusRule',
    'ServiceMonitor',
    'ServiceMonitor',
    'ServiceMonitor',
  ])
})

test.each(['standalone', 'platform-cert-manager'])('%s: each Deployment is scraped once', async (variant) => {
  expect(jobsIn(await render({ ...EVERYTHING, variant }))).toEqual([
    { job: 'mintonce-apiserver-metrics', deployment: 'mintonce-apiserver', honorLabels: false },
    { job: 'mintonce-logins-metrics', deployment: 'mintonce-logins', honorLabels: true },
    { job: 'mintonce-operator-metrics', deployment: 'mintonce-operator', honorLabels: true },
  ])
})

test('every alert is valid, includes a remedy, and is documented', async () => {
  expect(await promtool('check rules rules.json knative-chart.json')).toMatchObject({ code: 0, stderr: '' })
  const alerts = [...alertsIn(objects), ...alertsIn(onKnative)]
  for (const { labels, annotations } of alerts) {
    expect(['warning', 'critical']).toContain(labels.severity)
    expect(annotations.summary).toBeTruthy()
    expect(annotations.description).toMatch(/`mintonce doctor`.*troubleshooting.md/)
  }
  const documented = keysOf(await readPage('docs/reference/alerts.md'), /^`Mintonce/)
  expect([...new Set(alerts.map(({ alert }) => alert))]).toEqual(documented)
})

const DAY = 86_400
const INFO = 'mintonce_build_info{pod="a"}'
const API_SERVICE = 'aggregator_unavailable_apiservice{name="v1alpha1.credentials.cozystack.io"}'
const TIMER = { 'mintonce_expiry_info{mode="timer"}': '1x30' }
const loginsUp = (pod: string) => `up{job="mintonce-logins-metrics",pod="${pod}"}`
const stuck = (reason: string) => `mintonce_login_stuck{namespace="shop",login="orders",reason="${reason}"}`
const blocked = (reason: string) => stuck(reason).replace('stuck', 'rotation_blocked')
const DEGRADED = 'mintonce_login_degraded{namespace="shop",login="orders"}'
const OPERATOR = 'up{job="mintonce-operator-metrics"}'
const PEOPLE = 'mintonce_accountset_unapplied_people{namespace="db",accountset="orders",team="analysts"}'
const STRAYS = 'mintonce_accountset_stray_users{namespace="db",accountset="orders"}'
const REMOVED = 'mintonce_accountset_removed_accounts{namespace="db",accountset="orders"}'
const REPAIRS = 'mintonce_accountset_repeated_repairs{namespace="db",accountset="orders"}'
const WATCHES = 'mintonce_accountset_operator_ready'
const set = (reason: string) =>
  `mintonce_accountset_ready{namespace="db",accountset="orders",reason="${reason}"}`
const AGE = 'mintonce_login_password_age_seconds{namespace="shop",login="orders"}'
const OVERDUE = AGE.replace('password_age', 'rotation_overdue')
const adminAge = (source: string) =>
  `mintonce_accountset_admin_password_age_seconds{namespace="db",accountset="orders",source="${source}"}`
const pods = (name: string, ...values: readonly string[]) =>
  Object.fromEntries(values.map((each, pod) => [`mintonce_${name}{pod="${pod}"}`, each]))
const looks = (...values: readonly string[]) => pods('expiry_last_look_timestamp_seconds', ...values)
const certificate = (ends: string, lifetime: number, name = 'serving', pod = 'a') => ({
  [`mintonce_certificate_end_timestamp_seconds{certificate="${name}",pod="${pod}"}`]: ends,
  [`mintonce_certificate_lifetime_seconds{certificate="${name}",pod="${pod}"}`]: `${lifetime}x30`,
})

/** What happens in 30 minutes, with one sample a minute, and the only alert that fires at the end. */
type Case = readonly [what: string, series: Record<string, string>, alert?: string]

const CASES: readonly Case[] = [
  ['all pods go', { [INFO]: '1x20 stale' }, 'Down'],
  ['all pods go for three minutes', { [INFO]: '1x26 stale' }],
  ['one of two pods goes', pods('build_info', '1x10 stale')],
  ['the APIService fails', { [API_SERVICE]: '0x20 1x9' }, 'Unavailable'],
  ['the APIService fails without pods', { [API_SERVICE]: '1x30', [INFO]: '1 stale' }, 'Down'],
  ['the APIService fails for three minutes', { [API_SERVICE]: '0x26 1x3' }],
  ['another APIService fails', { [API_SERVICE.replace('credentials', 'apps')]: '1x30' }],
  ['the first three mints fail', pods('failed_mints_total', '0x20 2x9', '0x20 1x9'), 'MintsFailing'],
  ['two mints fail', pods('failed_mints_total', '0x20 2x9')],
  ['mints failed long ago, and a pod restarts', pods('failed_mints_total', '0 9x19 0x9')],
  ['two replicas see an overdue password', pods('overdue_passwords', '1x30', '1x30'), 'PasswordsOverdue'],
  ['overdue passwords get revoked', pods('overdue_passwords', '0x20 5 0x5 5x2')],
  ['looks stop', { ...TIMER, ...looks('0+60x10 600x19') }, 'ExpiryStopped'],
  ['no look ever succeeds', { ...TIMER, ...looks('0x30') }, 'ExpiryStopped'],
  ['one of two replicas looks', { ...TIMER, ...looks('0x30', '0+60x30') }],
  ['expiry is off', { 'mintonce_expiry_info{mode="off"}': '1x30', ...looks('0x30') }],
  ['a certificate has 29 of 90 days left', certificate(`${29 * DAY}x30`, 90 * DAY)],
  [
    'one pod keeps a certificate with 13 of 90 days left',
    {
      ...certificate(`${13 * DAY}x30`, 90 * DAY),
      ...certificate(`${89 * DAY}x30`, 90 * DAY, 'serving', 'b'),
    },
    'CertificateEnding',
  ],
  ['a certificate for a minute is renewed', certificate('40+60x30', 60)],
  ['a certificate for a minute has ended', certificate('60x30', 60), 'CertificateEnding'],
  ['the CA enters its last year', certificate(`${364 * DAY}x30`, 3650 * DAY, 'ca')],
  ['the CA has 13 days left', certificate(`${13 * DAY}x30`, 3650 * DAY, 'ca'), 'CertificateEnding'],
  [
    'a stuck Login changes its reason',
    { [stuck('A')]: '1x27 stale', [stuck('B')]: '_x28 1x2' },
    'LoginStuck',
  ],
  ['a stuck Login is repaired', { [stuck('A')]: '1x27 stale' }],
  ['the Login controller does not respond', { [loginsUp('a')]: '0x30' }, 'LoginsDown'],
  ['the Login controller loses its pods', { [loginsUp('a')]: '1x5 stale' }, 'LoginsDown'],
  ['the Login controller gets a new pod', { [loginsUp('a')]: '1x5 stale', [loginsUp('b')]: '_x8 1x22' }],
  ['one of two Login controllers responds', { [loginsUp('a')]: '0x30', [loginsUp('b')]: '1x30' }],
  [
    'the Login controller responds, but may not list Logins',
    { [loginsUp('a')]: '1x30', ...pods('login_helper_ready', '0x30') },
    'LoginsNotWatched',
  ],
  ['the Login controller loses its watches for three minutes', pods('login_helper_ready', '1x26 0x3')],
  ['one of two Login controllers watches', pods('login_helper_ready', '0x30', '1x30')],
  [
    'a blocked rotation changes its reason',
    { [blocked('A')]: '1x20 stale', [blocked('B')]: '_x21 1x9' },
    'LoginRotationBlocked',
  ],
  ['a rotation is blocked for ten minutes', { [blocked('A')]: '_x20 1x10' }],
  ['a Login has only a warning', { [blocked('NoReaders')]: '0x30' }],
  ['a workload stays unready after a rotation', { [DEGRADED]: '0x25 1x4' }, 'LoginDegraded'],
  ['a workload recovers after a rotation', { [DEGRADED]: '1x25 0x4' }],
  ['an outage lasts for one minute', { [DEGRADED.replace('degraded', 'outage')]: '0x28 1x1' }],
  [
    'an AccountSet fails for changing reasons',
    { [set('A')]: '0x25 stale', [set('B')]: '_x26 0x4' },
    'AccountSetNotReady',
  ],
  ['a database restarts', { [set('Applied')]: '1x25 stale', [set('A')]: '_x26 0x4' }],
  ['an AccountSet is repaired', { [set('A')]: '0x25 stale', [set('Applied')]: '_x26 1x4' }],
  ["a person's revoke fails", { [PEOPLE]: '1x30' }, 'PersonNotApplied'],
  ['a user without an entry can log in', { [STRAYS]: '1x30' }, 'StrayUser'],
  ['the operator keeps repairing a user', { [REPAIRS]: '0x28 1x2' }, 'RepeatedRepairs'],
  ['a removed account keeps its password', { [REMOVED]: '1x30' }, 'RemovedAccountNotRevoked'],
  ['a Login is moving to a renamed entry', { [REMOVED]: '0x14 1x15' }],
  ['the repairs have stopped', { [REPAIRS]: '1x20 0x9' }],
  ["a person's revoke waits for a moment", { [PEOPLE]: '0x25 1x4' }],
  ['the operator works', { [OPERATOR]: '1x30', [WATCHES]: '1x30' }],
  ['the operator cannot watch', { [OPERATOR]: '1x30', [WATCHES]: '0x30' }, 'OperatorDown'],
  ['the operator loses its pods', { [OPERATOR]: '1x5 stale', [WATCHES]: '1x5 stale' }, 'OperatorDown'],
  ['a scheduled rotation is eight days overdue', { [OVERDUE]: `${8 * DAY}+60x30` }, 'LoginPasswordOld'],
  ['a scheduled rotation is six days overdue', { [OVERDUE]: `${6 * DAY}+60x30` }],
  ['an overdue password is rotated', { [OVERDUE]: `${8 * DAY}+60x25 0x4` }],
  ['a yearly rotation is not due yet', { [AGE]: `${300 * DAY}+60x30`, [OVERDUE]: '0x30' }],
  ['a Login without a schedule has an old password', { [AGE]: `${900 * DAY}+60x30` }],
  [
    'the admin password was rotated 36 days ago',
    { [adminAge('rotation')]: `${36 * DAY}+60x30` },
    'AdminPasswordOld',
  ],
  ['the admin password was rotated 31 days ago', { [adminAge('rotation')]: `${31 * DAY}+60x30` }],
  ['the admin password has never been rotated', { [adminAge('creation')]: `${900 * DAY}+60x30` }],
]

/** Asserts which alerts fire after 30 minutes. Each expected item has the values of `labels`, in Prometheus syntax. */
async function expectFiringIn(
  file: string,
  series: object,
  labels: string,
  expected: readonly string[],
): Promise<void> {
  const firing = {
    expr: `count by (${labels}) (ALERTS{alertstate="firing"})`,
    eval_time: '30m',
    exp_samples: expected.map((values) => ({ labels: `{${values}}`, value: 1 })),
  }
  const input = Object.entries(series).map(([series, values]) => ({ series, values }))
  const tests = [{ interval: '1m', input_series: input, promql_expr_test: [firing] }]
  await writeFile(join(scratch.path, 'test.json'), JSON.stringify({ rule_files: [file], tests }))
  expect(await promtool('test rules test.json')).toMatchObject({ code: 0, stderr: '' })
}

/** The same for the standard rules, while a pod of the mint service is running. */
const expectFiring = (series: object, labels: string, expected: readonly string[]) =>
  expectFiringIn('rules.json', { [INFO]: '1x30', ...series }, labels, expected)

test.for(CASES)('%s', ([, series, alert]) =>
  expectFiring(series, 'alertname', alert ? [`alertname="Mintonce${alert}"`] : []),
)

/** The Login's own series, as the controller exposes them for this condition, for 30 minutes. */
async function scrapeLogin(type: string, status: string, reason: string) {
  const condition = { type, status, reason, message: '', lastTransitionTime: '2030-01-01T00:00:00Z' }
  const login: Anything = {
    metadata: { namespace: 'shop', name: 'orders', uid: 'uid' },
    spec: {},
    status: { conditions: [condition] },
  }
  const metrics = createLoginMetrics(() => Date.parse('2030-01-02T00:00:00Z'))
  const response = await metrics.createApp({ logins: () => [login], isReady: () => true }).request('/metrics')
  const samples = (await response.text()).matchAll(/^(mintonce_login_\w+\{namespace.*\}) (\S+)$/gm)
  return Object.fromEntries([...samples].map(([, series, value]) => [series, `${value}x30`]))
}

const alertOf = (name: string, severity: string) => `alertname="MintonceLogin${name}",severity="${severity}"`

test.for(Object.keys(DEGRADED_REASONS))(
  'Degraded with %s is critical only if it is an outage',
  async (reason) => {
    const isOutage = reason === 'PodsLockedOut' || reason === 'WorkloadDown'
    await expectFiring(await scrapeLogin('Degraded', 'True', reason), 'alertname, severity', [
      alertOf('Degraded', 'warning'),
      ...(isOutage ? [alertOf('Outage', 'critical')] : []),
    ])
  },
)

test.for([
  ['Ready', 'Revoked', 'Stuck'],
  ['Rotatable', 'FixedUsername', 'RotationBlocked'],
])('a Login whose %s is false with %s causes only a warning', async ([type = '', reason = '', alert = '']) =>
  expectFiring(await scrapeLogin(type, 'False', reason), 'alertname, severity', [alertOf(alert, 'warning')]),
)

test('only the alerts for an outage of the mint service or an application are critical', () => {
  const critical = alertsIn(objects).filter(({ labels }) => labels.severity === 'critical')
  expect(critical.map(({ alert }) => alert)).toEqual([
    'MintonceDown',
    'MintonceUnavailable',
    'MintonceLoginOutage',
  ])
})

/**
 * The series of kube-state-metrics for a CronJob. Their names and labels are from
 * https://github.com/kubernetes/kube-state-metrics/blob/main/docs/metrics/workload/cronjob-metrics.md.
 * `info` is 1 while the CronJob exists. `succeeded` is `status.lastSuccessfulTime` in seconds, which a new CronJob lacks.
 */
function cronJob(
  info: string,
  succeeded?: string,
  { namespace = 'mintonce', name = 'mintonce-expiry', pod = 'a' } = {},
) {
  const labels = `namespace="${namespace}",cronjob="${name}",pod="${pod}"`
  return {
    [`kube_cronjob_info{${labels},schedule="* * * * *",concurrency_policy="Forbid",timezone="local"}`]: info,
    ...(succeeded && { [`kube_cronjob_status_last_successful_time{${labels}}`]: succeeded }),
  }
}

const EVERY_MINUTE = '0+60x30'
const CONTROLLERS = {
  [OPERATOR]: '1x30',
  [WATCHES]: '1x30',
  [loginsUp('a')]: '1x30',
  ...pods('login_helper_ready', '1x30'),
}

/** The mint service has no series, unless a case gives it some. */
const KNATIVE_CASES: readonly Case[] = [
  ['the mint service is scaled to zero', { ...CONTROLLERS, ...cronJob('1x30', EVERY_MINUTE) }],
  [
    'the mint service had its own scrape job, and scales to zero',
    { [INFO]: '1x5 stale', ...TIMER, ...looks('0x5 stale') },
  ],
  ['neither controller is installed', cronJob('1x30', EVERY_MINUTE)],
  ['only the operator is installed', { [OPERATOR]: '1x30', [WATCHES]: '1x30' }],
  [
    'the operator is scaled to zero',
    { ...CONTROLLERS, [OPERATOR]: '1x5 stale', [WATCHES]: '1x5 stale' },
    'OperatorDown',
  ],
  [
    'the operator crashes',
    { ...CONTROLLERS, [OPERATOR]: '1x5 0x24', [WATCHES]: '1x5 stale' },
    'OperatorDown',
  ],
  ['the operator has never started', { [OPERATOR]: '0x30' }, 'OperatorDown'],
  ['the Login controller crashes', { [loginsUp('a')]: '1x5 0x24' }, 'LoginsDown'],
  ['the CronJob keeps failing', cronJob('1x30', '0+60x10 600x19'), 'ExpiryJobFailing'],
  ['the CronJob has never succeeded', cronJob('1x30'), 'ExpiryJobFailing'],
  ['the CronJob was installed five minutes ago, and has not run yet', cronJob('_x25 1x5')],
  ['the CronJob has failed for five minutes', cronJob('1x30', '0+60x25 1500x4')],
  ['the CronJob recovers', cronJob('1x30', '0x28 1740 1800')],
  ['each run of the CronJob takes two minutes', cronJob('1x30', '-120+60x30')],
  ['kube-state-metrics is not installed', CONTROLLERS],
  ['kube-state-metrics stops', cronJob('1x5 stale', '0+60x5 stale')],
  [
    'kube-state-metrics gets a new pod while the CronJob fails',
    { ...cronJob('1x25 stale', '0x25 stale'), ...cronJob('_x26 1x4', '_x26 0x4', { pod: 'b' }) },
    'ExpiryJobFailing',
  ],
  [
    'another CronJob fails',
    { ...cronJob('1x30', EVERY_MINUTE), ...cronJob('1x30', '0x30', { name: 'backup' }) },
  ],
  [
    'only a CronJob with the same name in another namespace succeeds',
    { ...cronJob('1x30'), ...cronJob('1x30', EVERY_MINUTE, { namespace: 'shop' }) },
    'ExpiryJobFailing',
  ],
]

describe('on Knative', () => {
  test.for(KNATIVE_CASES)('%s', async ([, series, alert]) => {
    for (const file of ['knative-kustomize.json', 'knative-chart.json'])
      await expectFiringIn(file, series, 'alertname', alert ? [`alertname="Mintonce${alert}"`] : [])
  })

  test('the alerts of the controllers are the standard ones, at the same indexes', () => {
    const [standard, knative] = [objects, onKnative].map((each) =>
      ofKind(each, 'PrometheusRule')[0].spec.groups.slice(1),
    )
    expect(knative).toEqual(standard)
  })

  test('the alert for the CronJob names the one that is installed', () => {
    const [{ metadata }] = ofKind(onKnative, 'CronJob')
    expect(alertsIn(onKnative)[0].expr).toContain(
      `{namespace="${metadata.namespace}",cronjob="${metadata.name}"}`,
    )
  })

  test.for(['knative', 'platform-knative'])(
    'the chart for %s adds the objects of install-monitoring-knative.yaml',
    async (variant) => {
      const before = (await render({ ...EVERYTHING, variant, monitoring: {} })).map(nameOf)
      const added = (await render({ ...EVERYTHING, variant })).filter(
        (each) => !before.includes(nameOf(each)),
      )
      expect(new Set(added)).toEqual(new Set(await readInstallFile('monitoring-knative')))
    },
  )

  test('the chart scrapes no controller that it does not install', async () => {
    const rendered = await render({ ...EVERYTHING, variant: 'knative', logins: { enabled: false } })
    expect(ofKind(rendered, 'ServiceMonitor').map(nameOf)).toEqual(['ServiceMonitor/mintonce-operator'])
  })

  const withKustomize = async () =>
    (
      await Promise.all(['knative', 'logins-knative', 'operator', 'monitoring-knative'].map(readInstallFile))
    ).flat()

  describe.for([
    ['the chart', async () => onKnative],
    ['kustomize', withKustomize],
  ] as const)('with %s', ([, install]) => {
    test('only the two controllers are scraped', async () => {
      const installed = await install()
      expect(jobsIn([...installed, ...knativeRevision(installed)])).toEqual([
        { job: 'mintonce-logins-metrics', deployment: 'mintonce-logins', honorLabels: true },
        { job: 'mintonce-operator-metrics', deployment: 'mintonce-operator', honorLabels: true },
      ])
    })

    test('the NetworkPolicy of each controller admits the monitoring namespace to its metrics', async () => {
      const installed = await install()
      for (const { metadata, spec } of ofKind(installed, 'Deployment')) {
        const policy = ofKind(installed, 'NetworkPolicy').find((each) => each.metadata.name === metadata.name)
        const namespaceSelector = {
          matchExpressions: [{ operator: 'In', values: expect.arrayContaining(['monitoring']) }],
        }
        expect(spec.template.metadata.labels).toMatchObject(policy.spec.podSelector.matchLabels)
        expect(policy.spec.ingress).toMatchObject([
          { from: [{ namespaceSelector }], ports: [{ port: 'metrics' }] },
        ])
      }
      expect.assertions(4)
    })
  })
})

/** A Service and a Deployment with the labels of the Knative Service, and a port that a ServiceMonitor could select. */
function knativeRevision(installed: readonly Anything[]): readonly Anything[] {
  const { metadata, spec } = installed.find(({ apiVersion }) => apiVersion === 'serving.knative.dev/v1')
  const { labels } = spec.template.metadata
  const revision = { ...metadata, labels: { ...metadata.labels, ...labels } }
  const ports = [{ name: 'metrics', targetPort: 'metrics' }]
  return [
    { kind: 'Service', metadata: revision, spec: { selector: labels, ports } },
    {
      kind: 'Deployment',
      metadata: revision,
      spec: { template: { metadata: { labels }, spec: { containers: [{ ports }] } } },
    },
  ]
}
