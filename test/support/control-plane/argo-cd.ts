/** The real Argo CD: its application controller, its repo server and Redis, with a Git repository on disk. */
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { type Anything, adminOf } from '../kube.ts'
import { succeed } from '../processes/command.ts'
import { startDaemon } from '../processes/daemon.ts'
import { freePorts } from '../processes/ports.ts'
import { installEngines } from '../tools/debian.ts'
import { goSource, goTools } from '../tools/go.ts'
import type { ControlPlane } from './control-plane.ts'
import { readManifests } from './crds.ts'
import { definitionsAreServed } from './established.ts'

const NAMESPACE = 'argocd'
const API_VERSION = 'argoproj.io/v1alpha1'
const HOST = '127.0.0.1'

const source = (path: string) => goSource('argo-cd', 'github.com/argoproj/argo-cd/v3', path)

async function configure(plane: ControlPlane): Promise<void> {
  const crds = await source('manifests/crds')
  await plane.apply(
    await readManifests(...['application', 'appproject'].map((name) => join(crds, `${name}-crd.yaml`))),
  )
  await definitionsAreServed(plane)
  const named = (name: string) => ({
    name,
    namespace: NAMESPACE,
    labels: { 'app.kubernetes.io/part-of': 'argocd' },
  })
  await plane.apply([
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: NAMESPACE } },
    { apiVersion: 'v1', kind: 'ConfigMap', metadata: named('argocd-cm') },
    {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: named('argocd-secret'),
      stringData: { 'server.secretkey': 'unused' },
    },
    {
      apiVersion: API_VERSION,
      kind: 'AppProject',
      metadata: named('default'),
      spec: { sourceRepos: ['*'], destinations: [{ server: '*', namespace: '*' }] },
    },
  ])
}

/** Installs the CRDs, and runs Argo CD as the cluster administrator. Returns a function that stops it. */
export async function startArgoCd(plane: ControlPlane) {
  const program = join(await goTools('argo-cd'), 'argo-cd')
  const { redisServer } = await installEngines()
  await configure(plane)
  const [redis, repo, metrics] = await freePorts(3)
  const folder = join(plane.folder, 'argo-cd')
  const plugins = join(folder, 'plugins')
  await mkdir(plugins, { recursive: true })
  // The repo server runs this script of its image for every commit. Go's cache has it without the executable bit.
  const script = 'git-verify-wrapper.sh'
  await writeFile(join(folder, script), await readFile(await source(`hack/${script}`)), { mode: 0o755 })
  const env = {
    PATH: `${folder}:${process.env.PATH}`,
    HOME: folder,
    TMPDIR: folder,
    KUBECONFIG: plane.kubeconfig,
    // The cluster "in-cluster" is then the one in KUBECONFIG.
    ARGOCD_FAKE_IN_CLUSTER: 'true',
    ARGOCD_GPG_ENABLED: 'false',
    ARGOCD_ASK_PASS_SOCK: join(folder, 'ask-pass'),
    ARGOCD_PLUGINSOCKFILEPATH: plugins,
  }
  const log = (name: string) => join(folder, `${name}.log`)
  const start = (name: string, ...flags: readonly string[]) =>
    startDaemon(name, program, [name, `--redis=${HOST}:${redis}`, ...flags], log(name), env)
  const daemons = await Promise.all([
    startDaemon(
      'redis',
      redisServer,
      ['--bind', HOST, '--port', `${redis}`, '--save', '', '--dir', folder],
      log('redis'),
    ),
    start(
      'argocd-repo-server',
      `--address=${HOST}`,
      `--port=${repo}`,
      `--metrics-address=${HOST}`,
      `--metrics-port=${metrics}`,
      '--disable-tls',
      '--client-ca-path=',
      '--revision-cache-expiration=1s',
    ),
    start(
      'argocd-application-controller',
      `--kubeconfig=${plane.kubeconfig}`,
      `--namespace=${NAMESPACE}`,
      `--repo-server=${HOST}:${repo}`,
      '--repo-server-plaintext',
      '--metrics-port=-1',
      '--app-resync=1',
      '--app-resync-jitter=0',
    ),
  ])
  return async function stop(): Promise<void> {
    await Promise.all(daemons.map((daemon) => daemon.end()))
    // The repo server makes its clones unreadable, so that only root could delete them.
    await succeed('chmod', ['-R', 'u+rwx', folder])
  }
}

/** Creates a Git repository with one manifest, and an Application that syncs it automatically. */
export async function createApplication(plane: ControlPlane, name: string, syncOptions: readonly string[]) {
  const admin = adminOf(plane.adminFetch)
  const applications = `/apis/${API_VERSION}/namespaces/${NAMESPACE}/applications`
  const cwd = join(plane.folder, `${name}.git`)
  await mkdir(cwd)
  const identity = ['-c', 'user.name=test', '-c', 'user.email=test@example.org', '-c', 'commit.gpgSign=false']
  const git = (...args: readonly string[]) => succeed('git', [...identity, ...args], { cwd })
  await git('init', '--initial-branch=main')
  await git('commit', '--allow-empty', '--message=start')
  await admin.create(applications, {
    apiVersion: API_VERSION,
    kind: 'Application',
    metadata: { name },
    spec: {
      project: 'default',
      source: { repoURL: `file://${cwd}`, path: '.', targetRevision: 'main' },
      destination: { server: 'https://kubernetes.default.svc' },
      // By default, Argo CD retries a failed sync for minutes, and meanwhile syncs no other commit.
      syncPolicy: { automated: {}, retry: { limit: 0 }, syncOptions },
    },
  })

  /** Returns a function that reads the result of syncing the last commit. It is undefined until that sync has finished. */
  async function watchSync(): Promise<() => Promise<Anything>> {
    const revision = (await git('rev-parse', 'HEAD')).trim()
    return async () => {
      const state = (await admin.get(`${applications}/${name}`)).status?.operationState
      return state?.syncResult?.revision === revision && state.finishedAt ? state : undefined
    }
  }

  return {
    async commit(manifest: object) {
      await writeFile(join(cwd, 'manifest.json'), JSON.stringify(manifest))
      await git('add', '.')
      await git('commit', '--message=edit')
      return watchSync()
    },
    async revert() {
      await git('revert', '--no-edit', 'HEAD')
      return watchSync()
    },
  }
}
