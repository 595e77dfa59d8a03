import { join } from 'node:path'
import { report } from './cache.ts'
import { fromCondaForge } from './conda.ts'
import { goTools } from './go.ts'
import { installed } from './path.ts'

const KUBERNETES = '1.34.3'

const kubernetes = (part: string, name: string) =>
  [`kubernetes-${part}=${KUBERNETES}`, `k8s.io/kubernetes/cmd/${name}`] as const

/** The package on conda-forge, and the tool in `kubernetes/go.mod`. */
const SOURCES = {
  etcd: ['etcd=3.4.16', 'go.etcd.io/etcd/server/v3'],
  'kube-apiserver': kubernetes('server', 'kube-apiserver'),
  'kube-controller-manager': kubernetes('server', 'kube-controller-manager'),
  'kube-scheduler': kubernetes('server', 'kube-scheduler'),
  kubelet: kubernetes('node', 'kubelet'),
  'kube-proxy': kubernetes('node', 'kube-proxy'),
  kubectl: kubernetes('client', 'kubectl'),
  coredns: ['coredns=1.8.4'],
  helm: ['kubernetes-helm=4.2.0'],
  tofu: ['opentofu=1.11.5'],
  vault: ['vault=2.0.1'],
} as const

type Name = keyof typeof SOURCES

const VERSION = 'k8s.io/component-base/version'
const NEWEST = `-X ${VERSION}.gitVersion=v1.36.3 -X ${VERSION}.gitMajor=1 -X ${VERSION}.gitMinor=36`

/** Only Go modules have the newest Kubernetes. The other programs work beside it as they are, and take minutes to compile. */
const HAVE_NEWEST: readonly Name[] = ['kube-apiserver', 'kubectl']

const reported = new Set<string>()

/** Finds a program on this machine, on conda-forge or in Go modules, in that order, and reports which it took. */
export async function program(name: Name, kubernetes = process.env.TEST_KUBERNETES): Promise<string> {
  // Only etcd 3.5 and later let kube-apiserver answer a consistent list from its cache. The benchmarks ask for that.
  const isNewest =
    name === 'etcd'
      ? process.env.TEST_ETCD === 'newest'
      : kubernetes === 'newest' && HAVE_NEWEST.includes(name)
  const [path, source] = await find(name, isNewest)
  if (!reported.has(name)) report(`${name} from ${source}`)
  reported.add(name)
  return path
}

async function find(name: Name, mustBeNewest: boolean): Promise<readonly [path: string, source: string]> {
  const [conda, tool] = SOURCES[name]
  if (!mustBeNewest) {
    // Most machines have some kubectl, but its version must match the API server's.
    const here = name === 'kubectl' && !installed('kube-apiserver') ? undefined : installed(name)
    if (here !== undefined) return [here, here]
  }
  // Compiling takes many minutes, so it is the last resort.
  const mustCompile = mustBeNewest || (!installed('micromamba') && installed('go') !== undefined)
  if (tool === undefined || !mustCompile)
    return [join(await fromCondaForge(conda), name), `conda-forge (${conda})`]
  // Go names a program after its package.
  return [join(await goTools('kubernetes', tool, NEWEST), name === 'etcd' ? 'server' : name), 'Go modules']
}

export type Binaries = Awaited<ReturnType<typeof controlPlanePrograms>>

export const controlPlanePrograms = async () => ({
  etcd: await program('etcd'),
  kubeApiserver: await program('kube-apiserver'),
  kubeControllerManager: await program('kube-controller-manager'),
  kubectl: await program('kubectl'),
})
