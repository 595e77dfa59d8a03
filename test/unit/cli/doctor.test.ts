import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { SHIPPED_PORTS } from '../../../src/cli/doctor/cluster.ts'
import { runDoctor } from '../../../src/cli/doctor/doctor.ts'
import { formatTable, quote } from '../../../src/cli/doctor/finding.ts'
import { valueId } from '../../../src/credentials/places.ts'
import { writeRecord } from '../../../src/credentials/record.ts'
import type { Anything } from '../../support/kube.ts'
import { runInShell } from '../../support/processes/cli.ts'
import { ago, type Cluster, createCluster, DAY, EXAMPLES, issue, newCa, object } from './doctor-cluster.ts'

const PREFIX = 'credentials.cozystack.io/'
const VERIFIER =
  'SCRAM-SHA-256$4096:c2FsdHNhbHRzYWx0c2FsdA==$c3RvcmVkc3RvcmVkc3RvcmVkc3RvcmVkc3RvcmVkc3Q=:c2VydmVyc2VydmVyc2VydmVyc2VydmVyc2VydmVyc2U='

const deployment = (cluster: Cluster) => cluster.find('Deployment', 'mintonce-apiserver')
const account = (cluster: Cluster) => cluster.find('Secret', 'orders.web-a.account')
const login = (cluster: Cluster) => cluster.find('Login', 'orders')
const frontProxy = (cluster: Cluster) => cluster.find('ConfigMap', 'extension-apiserver-authentication').data
const apiService = (cluster: Cluster) => cluster.find('APIService', `v1alpha1.${PREFIX.slice(0, -1)}`)
const set = Object.assign

const setEnv = (cluster: Cluster, name: string, value: string) =>
  deployment(cluster).spec.template.spec.containers[0].env.push({ name, value })
const useHelm = (cluster: Cluster) =>
  set(deployment(cluster).metadata, { annotations: { 'meta.helm.sh/release-name': 'mint' } })
const setPort = (cluster: Cluster, port: number) =>
  set(cluster.find('EndpointSlice', 'kubernetes'), { ports: [{ port }] })
const makeUnavailable = (cluster: Cluster, reason = 'MissingEndpoints', message = 'no addresses') =>
  set(apiService(cluster).status.conditions[0], { status: 'False', reason, message })

/** The function's only pod is in this state. */
function addPod(cluster: Cluster, state: object, log = '') {
  const { metadata, spec } = deployment(cluster).spec.template
  const status = { containerStatuses: [{ name: 'mintonce', image: 'example.org/mintonce:1', state }] }
  cluster.add({
    ...object('v1', 'Pod', ''),
    metadata: { ...metadata, name: 'pod', namespace: 'mintonce' },
    spec,
    status,
  })
  cluster.log = log
  makeUnavailable(cluster)
}
const crash = (cluster: Cluster, log: string) =>
  addPod(cluster, { terminated: { exitCode: 1, reason: 'Error' } }, log)
const refuse = (cluster: Cluster, message: string) =>
  set(deployment(cluster).status, { conditions: [{ type: 'ReplicaFailure', message }] })

function mint(cluster: Cluster, expiresAt?: string) {
  const wrote = { id: valueId(VERIFIER), format: 'scram-sha-256', key: 'password', username: 'web-a' }
  const entry = {
    operation: 'Mint',
    at: ago(60_000),
    by: 'ann',
    wrote,
    ...(expiresAt && { expiresAt }),
  } as const
  set(account(cluster).metadata.annotations, writeRecord({ origin: 'Minted', history: [entry] }))
  account(cluster).data.password = btoa(VERIFIER)
}

const answerTo = (cluster: Cluster, path: RegExp, status: number, message = 'no') =>
  set(cluster, {
    intercept: ({ pathname }: URL) =>
      path.test(pathname) ? Response.json({ message }, { status }) : undefined,
  })

async function complaints(cluster: Cluster): Promise<readonly string[]> {
  const findings = await cluster.examine()
  for (const value of [VERIFIER, btoa(VERIFIER), 'hunter2'])
    expect(JSON.stringify(findings)).not.toContain(value)
  return findings.flatMap(({ level, check, object, problem, remedy }) =>
    level === 'ok' ? [] : `${level} ${check} ${object}: ${problem} => ${remedy}`,
  )
}

/** A change, and everything that `doctor` then says. */
type Case = readonly [string, (cluster: Cluster) => unknown, ...RegExp[]]

const check = (way: Parameters<typeof createCluster>[0], cases: readonly Case[]) =>
  test.for(cases)('%s', async ([, change, ...expected]) => {
    const cluster = createCluster(way)
    change(cluster)
    expect(await complaints(cluster)).toEqual(expected.map((each) => expect.stringMatching(each)))
  })

const onEks = (cluster: Cluster, ...names: readonly string[]) => {
  cluster.version.gitVersion = 'v1.34.3-eks-1'
  cluster.add(
    ...names.map((name) =>
      object('apps/v1', 'DaemonSet', `kube-system/${name}`, { status: { desiredNumberScheduled: 1 } }),
    ),
  )
}

describe('before an installation', () =>
  check('none', [
    ['an ordinary cluster', () => undefined],
    ['no right to Logins, which the cluster does not have', (c) => answerTo(c, /logins$/, 403)],
    ['an old version', (c) => set(c.version, { minor: '29+' }), /^error kubernetes .* needs Kubernetes 1.31/],
    [
      'no admission policies',
      (c) => answerTo(c, /admissionregistration.k8s.io\/v1$/, 404),
      /^error .* ValidatingAdmissionPolicy/,
    ],
    ['no RBAC', (c) => set(c, { allows: () => true }), /^error authorization .* => turn RBAC on/],
    [
      'no aggregation layer',
      (c) => answerTo(c, /apiregistration/, 404),
      /^error aggregation .* => install on Knative/,
    ],
    [
      'no front proxy',
      (c) => delete frontProxy(c)['requestheader-client-ca-file'],
      /^error front-proxy .* has no front proxy/,
    ],
    [
      'no allowed names',
      (c) => delete frontProxy(c)['requestheader-allowed-names'],
      /^error front-proxy .* is empty.* => set MINTONCE_FRONT_PROXY_NAMES/,
    ],
    ['an unusual port', (c) => setPort(c, 7443), /^warning network .* => add port 7443/],
    ['GKE', (c) => set(c.version, { gitVersion: 'v1.34.3-gke.1' }), /^warning .* GKE: .* deploy\/port-10250/],
    ['EKS with an overlay', (c) => onEks(c, 'calico-node'), /^warning .* EKS: .* deploy\/host-network/],
    ['EKS with Calico for policies', (c) => onEks(c, 'calico-node', 'aws-node')],
    [
      'a leftover APIService',
      (c) => [c.add(apiService(createCluster('apiserver'))), makeUnavailable(c)],
      /^error installation .* => kubectl delete apiservice/,
    ],
    [
      'an installation under other names',
      (c) => [c.add(apiService(createCluster('apiserver'))), answerTo(c, /\/credentials$/, 403)],
      /^skipped installation .* knows only the shipped names/,
      /^skipped installation .* you may not list credentials/,
    ],
    [
      'a kubeconfig that has expired',
      (c) => answerTo(c, /./, 401),
      /^error kubernetes the cluster: cannot get \/version: 401/,
    ],
  ]))

test('the ports that it takes for shipped are those of the NetworkPolicy', () => {
  const { egress } = createCluster('apiserver').find('NetworkPolicy', 'mintonce-apiserver').spec
  expect(egress[0].ports.map(({ port }: Anything) => port)).toEqual(SHIPPED_PORTS)
})

const follows = (check: string, cause: string) =>
  new RegExp(`^warning ${check} .* => first mend the error under "${cause}"`)
const TYPO = 'mintonce: bad configuration:\n  MINTONCE_TYPO: there is no such setting\n'
const policy = (name: string, spec: object) =>
  object('networking.k8s.io/v1', 'NetworkPolicy', `mintonce/${name}`, { spec })
const limitEgress = (cluster: Cluster, ipBlock: object) =>
  set(cluster.find('NetworkPolicy', 'mintonce-apiserver').spec, { egress: [{ to: [{ ipBlock }] }] })

describe('behind an APIService', () =>
  check('apiserver', [
    ['a healthy installation', (c) => mint(c, ago(-DAY))],
    [
      'a wrong setting from Helm',
      (c) => [useHelm(c), setEnv(c, 'MINTONCE_TYPO', 'hunter2'), crash(c, `password=hunter2\n${TYPO}`)],
      /^error pods .* no such setting => helm upgrade mint .* --set env.MINTONCE_TYPO=null$/,
      follows('api', 'pods'),
    ],
    [
      'a wrong setting in a subchart',
      (c) => [
        useHelm(c),
        set(deployment(c).metadata.annotations, { 'credentials.cozystack.io/subchart': 'true' }),
        setEnv(c, 'MINTONCE_TYPO', '1'),
        crash(c, TYPO),
      ],
      /=> kubectl -n mintonce set env/,
      follows('api', 'pods'),
    ],
    [
      'a suspended sweep',
      (c) => set(c.find('CronJob', 'mintonce-sweep').spec, { suspend: true }),
      /^warning expiry .* => resume it once no backup/,
    ],
    [
      'an object that crashes one check',
      (c) => limitEgress(c, { cidr: '010.0.0.0/8' }),
      /^error network doctor: this check crashed: ERR_/,
    ],
    // `rollout undo` writes as kubectl.
    ...['kubectl-set', 'kubectl'].map(
      (manager): Case => [
        `a wrong setting that ${manager} has added to a Helm release`,
        (c) => [
          useHelm(c),
          set(deployment(c).metadata, { managedFields: [{ manager }] }),
          setEnv(c, 'MINTONCE_TYPO', '1'),
          crash(c, TYPO),
        ],
        /=> kubectl -n mintonce set env deployment\/mintonce-apiserver MINTONCE_TYPO- #/,
        follows('api', 'pods'),
      ],
    ),
    [
      'a crash that the front proxy causes',
      (c) => [
        delete frontProxy(c)['requestheader-allowed-names'],
        crash(c, 'mintonce: the front proxy cannot be trusted'),
      ],
      /^error front-proxy/,
      follows('pods', 'front-proxy'),
      follows('api', 'front-proxy'),
    ],
    [
      'pinned names',
      (c) => [
        delete frontProxy(c)['requestheader-allowed-names'],
        setEnv(c, 'MINTONCE_FRONT_PROXY_NAMES', 'aggregator'),
      ],
    ],
    [
      'a crash whose log is closed to the user',
      (c) => [crash(c, TYPO), answerTo(c, /log$/, 403)],
      /^error pods .* code 1: cannot get pods\/log in namespace mintonce/,
      follows('api', 'pods'),
    ],
    [
      'an image that was never pushed',
      (c) => addPod(c, { waiting: { reason: 'ImagePullBackOff' } }),
      /^error pods .* cannot pull the image example.org\/mintonce:1 => push/,
      follows('api', 'pods'),
    ],
    [
      'too little memory',
      (c) => [
        useHelm(c),
        addPod(c, { terminated: { reason: 'OOMKilled', exitCode: 137, finishedAt: ago(0) } }),
      ],
      /^error pods .* --set resources.limits.memory=512Mi$/,
      follows('api', 'pods'),
    ],
    [
      'a quota',
      (c) => refuse(c, 'exceeded quota: small, requested: pods=1'),
      /^error pods .* => change the ResourceQuota small,/,
    ],
    [
      'Pod Security',
      (c) => [
        refuse(c, 'violates PodSecurity "restricted"'),
        set(deployment(c).spec.template.spec, { hostNetwork: true }),
      ],
      /^error pods .* => kubectl label namespace mintonce .*=privileged/,
    ],
    [
      'a policy that keeps the pods from the API server',
      (c) => [limitEgress(c, { cidr: '10.0.0.0/8', except: ['10.0.0.0/24'] }), addPod(c, { running: {} })],
      /^error network .* from calling kube-apiserver on port 6443 => kubectl .* patch networkpolicy mintonce-apiserver/,
      follows('pods', 'network'),
      follows('api', 'network'),
    ],
    ['a policy that names the API server', (c) => limitEgress(c, { cidr: '10.0.0.0/24' })],
    [
      'a default policy, which the helper has no exception from',
      (c) => c.add(policy('deny', { podSelector: {}, policyTypes: ['Egress'] })),
      /^warning network networkpolicy\/deny: .* deployment\/mintonce-logins .*"path":"\/spec\/egress"/,
    ],
    [
      'a policy without ingress',
      (c) => [
        delete c.find('NetworkPolicy', 'mintonce-apiserver').spec.ingress,
        makeUnavailable(c, 'FailedDiscoveryCheck'),
      ],
      /^error network .* being called on port 8443/,
      follows('api', 'network'),
    ],
    [
      'a firewall',
      (c) => makeUnavailable(c, 'FailedDiscoveryCheck', 'i/o timeout'),
      /^error api .* cannot reach the pods: i\/o timeout => .* port 8443/,
    ],
    [
      'no APIService',
      (c) => [useHelm(c), c.remove('APIService', apiService(c).metadata.name)],
      /^error api .* is missing => helm upgrade/,
    ],
    [
      'a refused front proxy',
      (c) => answerTo(c, /credentials$/, 401),
      /^error api .* 401.* front_proxy_not_allowed/,
    ],
    [
      'no cert-manager',
      (c) => [
        c.remove('Secret', 'mintonce-apiserver-tls'),
        addPod(c, { waiting: { reason: 'ContainerCreating' } }),
      ],
      /^error certificate .* is missing => .* cert-manager must run/,
      follows('pods', 'certificate'),
      follows('api', 'certificate'),
    ],
    [
      'a certificate near its end',
      (c) => set(c.find('Secret', 'mintonce-apiserver-tls').data, { 'tls.crt': issue(3) }),
      /^warning certificate .* not renewed/,
    ],
    [
      'an expired certificate',
      (c) => set(c.find('Secret', 'mintonce-apiserver-tls').data, { 'tls.crt': issue(-1) }),
      /^error certificate .* expired/,
    ],
    [
      'another CA',
      (c) => [set(apiService(c).spec, { caBundle: newCa() }), answerTo(c, /credentials$/, 503)],
      /^error ca-bundle apiservice.* does not match .* cainjector/,
      follows('api', 'ca-bundle'),
    ],
    [
      'a webhook without a CA',
      (c) => delete c.find('MutatingWebhookConfiguration', 'mintonce').webhooks[0].clientConfig.caBundle,
      /^error ca-bundle mutating.* no caBundle/,
    ],
    [
      'no right to the engines',
      (c) =>
        set(c, {
          allows: (name: string, { resource }: Anything) => name !== 'nobody' && resource !== 'clusters',
        }),
      /^warning namespaces .* => kubectl create clusterrolebinding mintonce:engines/,
    ],
    ['expiry off', (c) => setEnv(c, 'MINTONCE_EXPIRY', 'off')],
    [
      'expiry off, with a deadline',
      (c) => [setEnv(c, 'MINTONCE_EXPIRY', 'off'), mint(c, ago(DAY))],
      /^error expiry .* MINTONCE_EXPIRY=timer/,
      follows('overdue', 'expiry'),
    ],
    [
      'a tick that nothing sends',
      (c) => setEnv(c, 'MINTONCE_EXPIRY', 'tick'),
      /^warning expiry .* no password expires/,
    ],
    [
      'no sweep',
      (c) => c.remove('CronJob', 'mintonce-sweep'),
      /^warning expiry cronjob\/mintonce-sweep: is missing/,
    ],
    [
      'no right to review',
      (c) => answerTo(c, /subjectaccessreviews/, 403),
      ...Array(3).fill(/^skipped .* may not create subjectaccessreviews/),
    ],
  ]))

const tick = (cluster: Cluster) => cluster.find('CronJob', 'mintonce-expiry')
const setReady = (cluster: Cluster, reason: string, more = {}) =>
  set(login(cluster).status.conditions[0], { reason, message: 'why', ...more })

describe('on Knative', () =>
  check('knative', [
    ['a healthy installation', (c) => mint(c, ago(-DAY))],
    [
      'a Service that failed',
      (c) => set(c.find('Service', 'mintonce').status.conditions[0], { status: 'False', message: 'why' }),
      /^error pods ksvc\/mintonce: is not ready: why/,
    ],
    [
      'a user who cannot see it',
      (c) => answerTo(c, /mintonce-apiserver$/, 403),
      /^skipped installation .* get deployments/,
      /^skipped api .* unless it runs on Knative/,
    ],
    ['no tick', (c) => c.remove('CronJob', 'mintonce-expiry'), /^error expiry .* mintonce-expiry is missing/],
    [
      'a suspended tick',
      (c) => set(tick(c).spec, { suspend: true }),
      /^error expiry .* is suspended => kubectl .* patch cronjob/,
    ],
    [
      'a failing tick',
      (c) => set(tick(c).status, { lastSuccessfulTime: ago(70_000) }),
      /^error expiry .* last run failed/,
    ],
    ['a tick that runs now', (c) => set(tick(c).status, { lastSuccessfulTime: ago(70_000), active: [{}] })],
    [
      'a stale tick',
      (c) => set(tick(c).status, { lastScheduleTime: ago(DAY), lastSuccessfulTime: ago(DAY) }),
      /^error expiry .* is late/,
    ],
    [
      'an overdue password',
      (c) => mint(c, ago(DAY)),
      /^error overdue .* => kubectl revoke -n db orders.web-a$/,
    ],
  ]))

describe('accounts and Logins', () =>
  check('knative', [
    ['every example', (c) => c.add(...EXAMPLES)],
    [
      "another program's Secret",
      (c) => c.add(object('v1', 'Secret', 'db/acme.account', { stringData: { key: 'hunter2' } })),
    ],
    [
      'no label',
      (c) => delete account(c).metadata.labels[`${PREFIX}account`],
      /^error accounts .* => kubectl -n db label secret orders.web-a.account \S+account=true/,
    ],
    [
      'a password written by hand',
      (c) => [mint(c), set(account(c).data, { password: btoa('hunter2') })],
      /^warning accounts .* replaced from outside/,
    ],
    [
      'a client that reads the hash',
      (c) =>
        c.add(
          object('v1', 'Pod', 'db/app', {
            spec: {
              containers: [
                {
                  env: [
                    {
                      name: 'PASS',
                      valueFrom: { secretKeyRef: { name: 'orders.web-a.account', key: 'password' } },
                    },
                  ],
                },
              ],
            },
          }),
        ),
      /^error accounts .* env PASS of Pod "app" reads the stored hash/,
    ],
    [
      'an ExternalSecret that owns an account',
      (c) => c.add(object('external-secrets.io/v1', 'ExternalSecret', 'db/orders.web-a.account')),
      /^error accounts externalsecret.* overwrite every mint.* => declare that Secret/,
    ],
    [
      'a password that the operator cannot apply',
      (c) => [
        mint(c),
        set(c.find('Cluster', 'orders'), {
          status: { managedRolesStatus: { cannotReconcile: { 'web-a': [`bad ${VERIFIER}`] } } },
        }),
      ],
      /^error accounts credential\/orders.web-a in db: the password is not applied: .* reports: /,
    ],
    [
      'no consent',
      (c) => [
        delete account(c).metadata.annotations[`${PREFIX}deliver-to`],
        setReady(c, 'WaitingForAccount'),
      ],
      /^error logins .* does not name this Login => add the annotation/,
    ],
    [
      'no helper',
      (c) => [c.remove('Deployment', 'mintonce-logins'), delete login(c).status],
      /^error logins .* is missing.* => kubectl apply -k knative\/logins/,
    ],
    [
      'a helper for other namespaces',
      (c) => [
        c
          .find('Deployment', 'mintonce-logins')
          .spec.template.spec.containers[0].args.push('--namespace=other'),
        delete login(c).status,
      ],
      /^error logins .* does not serve the Logins in namespace shop/,
    ],
    [
      'a helper that does not run',
      (c) => [set(c.find('Deployment', 'mintonce-logins').spec, { replicas: 0 }), delete login(c).status],
      /^error helper .* --replicas=1$/,
      follows('logins', 'helper'),
    ],
    ['a rotation', (c) => setReady(c, 'WaitingForPods', { lastTransitionTime: ago(0) })],
    ['a stuck rotation', (c) => setReady(c, 'WaitingForPods'), /^warning logins .* WaitingForPods since/],
    [
      'a revoked Login',
      (c) => setReady(c, 'Revoked'),
      /^error logins .* => kubectl -n shop patch login orders/,
    ],
    [
      'Secrets that are closed to the user',
      (c) => answerTo(c, /^\/api\/v1\/secrets/, 403),
      /^skipped accounts .* list secrets in the cluster => .* -n$/,
    ],
  ]))

test('text from the cluster cannot control the terminal', async () => {
  const cluster = createCluster('knative')
  setReady(cluster, 'CallFailed', { message: 'a\u001b[2J\nok   b\u202e\u009b' })
  expect(formatTable(await cluster.examine())).toContain(': a\ufffd[2J ok   b\ufffd\ufffd\n')
})

test('a shell takes a quoted name as one word', async () => {
  const name = `a b'; echo "$(id)" \`id\` #`
  expect((await runInShell(`printf %s ${quote(name)}`)).stdout).toBe(name)
})

test('the command: its exit codes, and remedies that reach the same cluster', async () => {
  const server = createServer(({ url = '' }, response) => {
    response.statusCode = /^\/version|apiservices/.test(url) ? 200 : 404
    response.end('{"gitVersion": "v1.34.3", "minor": "34"}')
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const folder = await mkdtemp(join(tmpdir(), 'mintonce-doctor.'))
  onTestFinished(() => rm(folder, { recursive: true }))
  const cluster = { path: join(folder, 'my config'), context: 'prod' }
  const clusters = [
    { name: 'c', cluster: { server: `http://127.0.0.1:${(server.address() as AddressInfo).port}` } },
  ]
  await writeFile(
    cluster.path,
    JSON.stringify({ clusters, contexts: [{ name: 'prod', context: { cluster: 'c' } }] }),
  )
  let printed = ''
  const run = () => runDoctor({ cluster, namespace: undefined, output: 'json' }, (text) => (printed = text))

  expect(await run().finally(() => server.close().closeAllConnections())).toBe(1)
  expect(printed).toContain(`"kubectl --kubeconfig '${cluster.path}' --context prod delete apiservice`)
  expect(await run()).toBe(1)
  expect(JSON.parse(printed).findings).toMatchObject([
    { level: 'error', problem: expect.stringContaining('no answer') },
  ])
})

test('-n with a namespace that does not exist is an error', async () => {
  const findings = await createCluster('apiserver').examine('typo')
  expect(findings[0]).toMatchObject({ level: 'error', object: 'namespace/typo', problem: 'does not exist' })
})
