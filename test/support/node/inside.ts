/** Started by `run.ts` in new namespaces: brings the node up, and runs the command. Nothing is stopped: it all ends with this process. */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { cp, glob, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { NODE_ADMISSION, writeAdmissionConfig } from '../control-plane/admission-by-url.ts'
import { startControlPlane, until } from '../control-plane/start.ts'
import { succeed } from '../processes/command.ts'
import { type Daemon, startDaemon } from '../processes/daemon.ts'
import { sized } from '../soak.ts'
import { report } from '../tools/cache.ts'
import { postgresqlFolders } from '../tools/debian.ts'
import { program } from '../tools/programs.ts'
import { type Archive, IMAGES } from './images.ts'

if (process.ppid !== 1) throw new Error('this changes mounts and the network: start it with npm run node')

const [settings = '', name = '', ...args] = process.argv.slice(2)
const { archives, cgroup }: { archives: readonly Archive[]; cgroup: string } = JSON.parse(settings)

const FOLDER = '/run/node'
const ADDRESS = '10.97.0.1'
const PODS = '10.97.0.0/24'
const SERVICES = '10.0.0.0/24'

await succeed('bash', [
  '-ec',
  `for folder in /run /var/log /var/lib/kubelet /var/lib/cni; do mkdir -p $folder; mount -t tmpfs tmpfs $folder; done
  mount --make-rshared /
  mkdir -p ${FOLDER}/{cni,tmp}
  # The kubelet would change these for the whole machine: give it copies.
  for setting in vm/overcommit_memory vm/panic_on_oom kernel/panic kernel/panic_on_oops; do
    copy=$(mktemp -p ${FOLDER}); cat /proc/sys/$setting > $copy; mount --bind $copy /proc/sys/$setting
  done
  ip link set lo up
  ip link add pods address 02:00:00:00:00:01 type bridge
  ip address add ${ADDRESS}/24 dev pods
  ip link set pods up
  ip route add ${SERVICES} dev pods
  echo 1 > /proc/sys/net/ipv4/ip_forward`,
])
process.env.TMPDIR = join(FOLDER, 'tmp')

const daemons: Daemon[] = []
async function start(daemon: Parameters<typeof program>[0] | 'containerd', ...flags: readonly string[]) {
  const path = daemon === 'containerd' ? daemon : await program(daemon)
  daemons.push(await startDaemon(daemon, path, flags, join(FOLDER, `${daemon}.log`)))
}

async function file(path: string, content: string | object): Promise<string> {
  await writeFile(join(FOLDER, path), typeof content === 'string' ? content : JSON.stringify(content))
  return join(FOLDER, path)
}

async function startContainerd(): Promise<void> {
  const ipam = {
    type: 'host-local',
    ranges: [[{ subnet: PODS, gateway: ADDRESS }]],
    routes: [{ dst: SERVICES }],
  }
  const bridge = { type: 'bridge', bridge: 'pods', isGateway: true, hairpinMode: true, ipam }
  await file('cni/pods.conflist', { cniVersion: '1.0.0', name: 'pods', plugins: [bridge] })
  const config = `version = 2
    root = "${FOLDER}/containerd"
    disabled_plugins = ["io.containerd.internal.v1.opt"]
    [plugins."io.containerd.grpc.v1.cri"]
    sandbox_image = "${IMAGES.pause}"
    # Root in a virtual machine or a container may lack the right to lower oom_score_adj.
    restrict_oom_score_adj = true
    cni = { bin_dir = "/usr/lib/cni", conf_dir = "${FOLDER}/cni" }`
  await start('containerd', '--config', await file('containerd.toml', config))
  const images = (...more: readonly string[]) => succeed('ctr', ['--namespace=k8s.io', 'images', ...more])
  await until('containerd answers', () => images('list').then(Boolean), daemons)
  for (const { file: archive, names } of archives) {
    await images('import', archive)
    if (names.length > 1) await images('tag', ...names)
  }
}

async function saveLogs(destination: string): Promise<void> {
  for await (const log of glob([join(FOLDER, '*.log'), join(plane.folder, '*.log')]))
    await cp(log, join(destination, basename(log)))
  await cp('/var/log/pods', join(destination, 'pods'), { recursive: true })
}

const [plane] = await Promise.all([
  startControlPlane({
    isPlain: true,
    apiServerFlags: [
      // This network namespace has only its loopback and the bridge.
      '--bind-address=0.0.0.0',
      `--advertise-address=${ADDRESS}`,
      `--service-cluster-ip-range=${SERVICES}`,
      '--endpoint-reconciler-type=lease',
      '--kubelet-preferred-address-types=InternalIP',
      await writeAdmissionConfig(NODE_ADMISSION),
    ],
    controllerManagerFlags: ['--controllers=*'],
  }),
  startContainerd(),
])

const admin = `--kubeconfig=${plane.kubeconfig}`
const node = '--hostname-override=test'
const kubelet = await file('kubelet.json', {
  apiVersion: 'kubelet.config.k8s.io/v1beta1',
  kind: 'KubeletConfiguration',
  address: ADDRESS,
  authentication: { anonymous: { enabled: true } },
  authorization: { mode: 'AlwaysAllow' },
  cgroupDriver: 'cgroupfs',
  cgroupRoot: cgroup,
  failCgroupV1: false,
  failSwapOn: false,
  clusterDNS: [ADDRESS],
  clusterDomain: 'cluster.local',
  resolvConf: '/dev/null',
  volumePluginDir: join(FOLDER, 'volume-plugins'),
  evictionHard: { 'memory.available': '100Mi' },
  imageGCHighThresholdPercent: 100,
  // A mounted Secret changes this long after a write. A minute is the default.
  syncFrequency: sized({ usual: '10s', soak: '1m' }),
})
/** A test writes the hostnames of servers outside the cluster into this file. */
const hosts = await file('hosts', '')
const corefile = `. {\nbind ${ADDRESS}\nhosts ${hosts} {\nreload 1s\nfallthrough\n}\nkubernetes cluster.local {\nkubeconfig ${plane.kubeconfig} mintonce-test\n}\n}\n`
await start('kubelet', admin, node, `--config=${kubelet}`, `--node-ip=${ADDRESS}`)
await start('kube-scheduler', admin, '--leader-elect=false', '--secure-port=0')
await start(
  'kube-proxy',
  admin,
  node,
  '--proxy-mode=nftables',
  '--masquerade-all',
  '--conntrack-max-per-core=0',
)
await start('coredns', '-conf', await file('Corefile', corefile))

/** Claims without a storage class get these. A released volume is not reused, so they must last for a whole suite. */
const volumes = Array.from({ length: 40 }, async (_, index) => {
  const path = join(FOLDER, `volume-${index}`)
  await succeed('mkdir', ['--mode=777', path])
  const spec = { capacity: { storage: '1Gi' }, accessModes: ['ReadWriteOnce'], hostPath: { path } }
  return { apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name: `volume-${index}` }, spec }
})
await plane.apply(await Promise.all(volumes))
const isReady = async () => (await plane.kubectl(['wait', '--for=condition=Ready', 'node/test'])).code === 0
await until('the node is ready', isReady, daemons)
report(
  `the node is ready after ${Math.round(process.uptime())} s, with the image ${IMAGES.mintonce}; logs are in ${FOLDER} and ${plane.folder}`,
)

const env = {
  ...process.env,
  KUBECONFIG: plane.kubeconfig,
  KUBECACHEDIR: join(FOLDER, 'kubectl-cache'),
  TEST_IMAGE: IMAGES.mintonce,
  ON_TEST_NODE: '1',
  TEST_NODE_ADDRESS: ADDRESS,
  TEST_NODE_HOSTS: hosts,
  PATH: [
    dirname(process.execPath),
    dirname(plane.binaries.kubectl),
    dirname(await program('helm')),
    // Debian's /usr/bin/psql is a Perl script, which takes five times as long to start.
    ...(await postgresqlFolders()),
    process.env.PATH,
  ].join(':'),
}
const [code] = await once(spawn(name, args, { stdio: 'inherit', env }), 'exit')
// The node's folders disappear with it.
if (code !== 0 && process.env.CI_LOGS) await saveLogs(join(process.env.CI_LOGS, basename(cgroup)))
process.exit(code ?? 1)
