import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { formatTable } from '../../../../cli/doctor/finding.ts'
import { SHIPPED_PORTS } from '../../../../cli/doctor/network/network.ts'
import { runDoctor } from '../../../../cli/run/doctor.ts'
import { shellWord } from '../../../../src/core/text.ts'
import type { Anything } from '../../../support/kube.ts'
import { runInShell } from '../../../support/processes/cli.ts'
import { answerTo, type Case, check, follows, mint, PREFIX, set, setReady } from './cases.ts'
import { ago, type Cluster, createCluster, DAY, issue, newCa, object } from './cluster.ts'

const deployment = (cluster: Cluster) => cluster.find('Deployment', 'mintonce-apiserver')
const frontProxy = (cluster: Cluster) => cluster.find('ConfigMap', 'extension-apiserver-authentication').data
const apiService = (cluster: Cluster) => cluster.find('APIService', `v1alpha1.${PREFIX.slice(0, -1)}`)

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

const onEks = (cluster: Cluster, ...names: readonly string[]) => {
  cluster.version.gitVersion = 'v1.34.3-eks-1'
  cluster.add(
    ...names.map((name) =>
      object('apps/v1', 'DaemonSet', `kube-system/${name}`, { status: { desiredNumberScheduled: 1 } }),
    ),
  )
}

/** Helm's records of the release "mint", from the first revision on. */
const addRevisions = (cluster: Cluster, statuses: readonly string[], createdAt = ago(DAY), name = 'mint') =>
  cluster.add(
    ...statuses.map((status, index) => ({
      ...object('v1', 'Secret', ''),
      metadata: {
        name: `sh.helm.release.v1.${name}.v${index + 1}`,
        namespace: 'mintonce',
        creationTimestamp: createdAt,
        labels: { owner: 'helm', name, status, version: String(index + 1) },
      },
    })),
  )

describe('before an installation', () =>
  check('none', [
    ['an ordinary cluster', () => undefined],
    ['no permission for Logins, which the cluster does not have', (c) => answerTo(c, /logins$/, 403)],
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
    [
      'GKE with auto.gke.io, which may be Standard or Autopilot',
      (c) => [set(c.version, { gitVersion: 'v1.34.3-gke.1' }), answerTo(c, /auto.gke.io$/, 200)],
      /^warning .* GKE: .* deploy\/port-10250/,
      /^warning .* GKE Autopilot: if this cluster uses Autopilot/,
    ],
    [
      'a first Helm release that failed',
      (c) => addRevisions(c, ['failed']),
      /^warning installation Helm release mint: revision 1 failed.* "helm upgrade --install" again/,
    ],
    ['EKS with an overlay', (c) => onEks(c, 'calico-node'), /^warning .* EKS: .* deploy\/host-network/],
    ['EKS with Calico for policies', (c) => onEks(c, 'calico-node', 'aws-node')],
    [
      'an obsolete APIService',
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

test('its list of default ports matches the shipped NetworkPolicy', () => {
  const { egress } = createCluster('apiserver').find('NetworkPolicy', 'mintonce-apiserver').spec
  expect(egress[0].ports.map(({ port }: Anything) => port)).toEqual(SHIPPED_PORTS)
})

const TYPO = 'mintonce: bad configuration:\n  MINTONCE_TYPO: there is no such setting\n'
const policy = (name: string, spec: object) =>
  object('networking.k8s.io/v1', 'NetworkPolicy', `mintonce/${name}`, { spec })
const limitEgress = (cluster: Cluster, ipBlock: object) =>
  set(cluster.find('NetworkPolicy', 'mintonce-apiserver').spec, { egress: [{ to: [{ ipBlock }] }] })

describe('behind an APIService', () =>
  check('apiserver', [
    ['a healthy installation', (c) => mint(c, ago(-DAY))],
    [
      'a Helm upgrade that failed',
      (c) => [useHelm(c), addRevisions(c, [...Array(8).fill('superseded'), 'deployed', 'failed'])],
      /^warning installation Helm release mint: revision 10 failed.* => helm rollback mint 9 -n mintonce #/,
    ],
    [
      'a Helm release that was rolled back',
      (c) => [useHelm(c), addRevisions(c, ['superseded', 'failed', 'deployed'])],
    ],
    [
      'a Helm upgrade under way',
      (c) => [useHelm(c), addRevisions(c, ['deployed', 'pending-upgrade'], ago(0))],
    ],
    [
      'a Helm upgrade that was killed',
      (c) => [useHelm(c), addRevisions(c, ['deployed', 'pending-upgrade'])],
      /has been pending-upgrade since .* => helm rollback mint 1 /,
    ],
    ['another Helm release that failed', (c) => [useHelm(c), addRevisions(c, ['failed'], ago(DAY), 'other')]],
    [
      'a wrong setting from Helm',
      (c) => [useHelm(c), setEnv(c, 'MINTONCE_TYPO', 'hunter2'), crash(c, `password=hunter2\n${TYPO}`)],
      /^error pods .* no such setting => helm upgrade mint \.\/deploy\/charts\/mintonce .* --set image=ghcr\S+ --set env.MINTONCE_TYPO=null$/,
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
      'a wrong setting, in whatever words the pod reports it',
      (c) => [setEnv(c, 'MINTONCE_LOG_LEVEL', 'loud'), crash(c, 'mintonce: cannot use MINTONCE_LOG_LEVEL')],
      /=> kubectl -n mintonce set env deployment\/mintonce-apiserver MINTONCE_LOG_LEVEL- #/,
      follows('api', 'pods'),
    ],
    [
      'a wrong setting that must not be removed',
      (c) => [setEnv(c, 'MINTONCE_API_GROUP', 'Wrong'), crash(c, 'mintonce: cannot use MINTONCE_API_GROUP')],
      /=> correct that setting in your overlay/,
      follows('api', 'pods'),
    ],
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
      'a failing pod from before podLabels changed',
      (c) => {
        addPod(c, { waiting: { reason: 'ImagePullBackOff' } })
        const { template } = deployment(c).spec
        template.metadata = {
          labels: { ...template.metadata.labels, 'app.kubernetes.io/part-of': 'platform' },
        }
      },
      /^error pods .* cannot pull the image/,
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
      'a default policy, which the Login controller is not exempt from',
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
      'a rejected front proxy',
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
      'no permission to read the engines',
      (c) =>
        set(c, {
          allows: (name: string, { resource }: Anything) => name !== 'nobody' && resource !== 'clusters',
        }),
      /^warning namespaces .* => kubectl create clusterrolebinding mintonce:engines/,
    ],
    ['expiry off', (c) => setEnv(c, 'MINTONCE_EXPIRY', 'off')],
    [
      'expiry off, with a TTL',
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
      'no permission to review',
      (c) => answerTo(c, /subjectaccessreviews/, 403),
      ...Array(3).fill(/^skipped .* may not create subjectaccessreviews/),
    ],
  ]))

const tick = (cluster: Cluster) => cluster.find('CronJob', 'mintonce-expiry')
describe('on Knative', () =>
  check('knative', [
    ['a healthy installation', (c) => mint(c, ago(-DAY))],
    [
      'a Service that failed',
      (c) => set(c.find('Service', 'mintonce').status.conditions[0], { status: 'False', message: 'why' }),
      /^error pods ksvc\/mintonce: is not ready: why/,
    ],
    [
      'a Service that no networking layer routes',
      (c) =>
        set(c.find('Service', 'mintonce').status.conditions[0], {
          status: 'Unknown',
          reason: 'IngressNotConfigured',
        }),
      /^warning pods ksvc\/mintonce: is not ready: .* => .*install a networking layer/,
    ],
    [
      'a user who cannot see it',
      (c) => answerTo(c, /mintonce-apiserver$/, 403),
      /^skipped installation .* get deployments/,
      /^skipped api .* unless it runs on Knative/,
    ],
    [
      'a tick with another image',
      (c) =>
        set(c.find('Service', 'mintonce').spec.template.spec.containers[0], {
          image: 'example.org/mintonce:2',
        }),
      /^warning expiry .* => kubectl -n mintonce set image cronjob\/mintonce-expiry mintonce=example.org\/mintonce:2 #/,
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

test('text from the cluster cannot control the terminal', async () => {
  const cluster = createCluster('knative')
  setReady(cluster, 'CallFailed', { message: 'a\u001b[2J\nok   b\u202e\u009b' })
  expect(formatTable(await cluster.examine())).toContain(': a\ufffd[2J ok   b\ufffd\ufffd\n')
})

test('a shell parses a quoted name as one word', async () => {
  const name = `a b'; echo "$(id)" \`id\` #`
  expect((await runInShell(`printf %s ${shellWord(name)}`)).stdout).toBe(name)
})

test('sets the exit code, and prints remedies that target the same cluster', async () => {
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
  const run = () =>
    runDoctor(
      { cluster, server: {}, namespace: undefined, output: 'json', isProduction: false },
      (text) => (printed = text),
    )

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

test('the request goes to a chosen namespace, because it fails at first in one that was just lost', async () => {
  const cluster = createCluster('apiserver')
  answerTo(cluster, /\/namespaces\/mintonce\/credentials$/, 500)
  const levelOfRequest = async () => (await cluster.examine()).find((each) => each.check === 'api')?.level
  expect(await levelOfRequest()).toBe('error')

  const roleRef = { kind: 'ClusterRole', name: 'mintonce:accounts' }
  cluster.add(object('rbac.authorization.k8s.io/v1', 'RoleBinding', 'db/mintonce:accounts', { roleRef }))
  expect(await levelOfRequest()).toBe('ok')
})
