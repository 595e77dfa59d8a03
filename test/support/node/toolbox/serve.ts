/** Serves charts to helm-controller, and is a minimal networking layer for Knative: it routes by host, and repeats nothing. */
import { createReadStream } from 'node:fs'
import { createServer, request } from 'node:http'
import { basename } from 'node:path'
import { pipeline } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { kube } from './kube.ts'

interface Split {
  readonly serviceName: string
  readonly serviceNamespace: string
  readonly appendHeaders: Record<string, string>
}

interface Ingress {
  readonly metadata: { name: string; namespace: string; generation: number }
  readonly spec: { rules: { hosts: string[]; http: { paths: [{ splits: [Split] }] } }[] }
  readonly status?: { observedGeneration: number }
}

const API = '/apis/networking.internal.knative.dev/v1alpha1'
const HERE = { ingress: [{ domainInternal: 'toolbox.toolbox.svc.cluster.local' }] }
const READY = ['LoadBalancerReady', 'NetworkConfigured', 'Ready'].map((type) => ({
  type,
  status: 'True',
  lastTransitionTime: new Date(),
}))
const routes = new Map<string | undefined, Split>()
const ignore = () => undefined

createServer(({ url = '' }, outgoing) =>
  pipeline(createReadStream(`/toolbox/${basename(url)}`), outgoing, ignore),
).listen(81)

createServer({ keepAliveTimeout: 0 }, (incoming, outgoing) => {
  const { method, url: path, headers } = incoming
  const split = routes.get(headers.host)
  if (split === undefined) return void outgoing.writeHead(404).end()
  const host = `${split.serviceName}.${split.serviceNamespace}.svc.cluster.local.`
  const onward = request({
    host,
    method,
    path,
    headers: { ...headers, ...split.appendHeaders },
    agent: false,
  })
  onward.on('response', (answer) =>
    pipeline(answer, outgoing.writeHead(answer.statusCode ?? 502, answer.headers), ignore),
  )
  incoming.pipe(onward.on('error', () => outgoing.destroy()))
}).listen(80)

async function reconcile({ metadata, spec, status }: Ingress): Promise<void> {
  if (status?.observedGeneration === metadata.generation) return
  for (const { hosts, http } of spec.rules) {
    const [split] = http.paths[0].splits
    // As a real one does: traffic moves only when the revision can be reached.
    await fetch(`http://${split.serviceName}.${split.serviceNamespace}.svc.cluster.local`, {
      headers: { 'K-Network-Probe': 'probe', 'K-Network-Hash': 'ready' },
      signal: AbortSignal.timeout(2000),
    })
    for (const host of hosts) routes.set(host, split)
  }
  await kube(`${API}/namespaces/${metadata.namespace}/ingresses/${metadata.name}/status`, {
    status: {
      observedGeneration: metadata.generation,
      conditions: READY,
      privateLoadBalancer: HERE,
      publicLoadBalancer: HERE,
    },
  })
}

for (;;) {
  await kube<{ items: Ingress[] }>(`${API}/ingresses`)
    .then(({ items }) => Promise.all(items.map(reconcile)))
    .catch((error) => console.error(String(error)))
  await sleep(1000)
}
