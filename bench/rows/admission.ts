/** A change of a HelmRelease's values, through the shipped webhooks and through webhooks that allow at once. */
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { json } from 'node:stream/consumers'
import { applyWebhooks } from '../../test/support/control-plane/webhooks.ts'
import type { Anything } from '../../test/support/kube.ts'
import { freePorts } from '../../test/support/processes/ports.ts'
import { createBareClient } from '../bare-client.ts'
import { inPairs, type Row, timed, until } from '../measure.ts'
import { controlPlane, startMintonce, withUsers } from '../servers.ts'

export const admission: Row = async (bench) => {
  const { plane } = await controlPlane(bench)
  const [port = 0] = await freePorts(1)
  const { certFile, keyFile } = await plane.serverCertificateFor(['127.0.0.1'])
  const { addTenant } = await startMintonce(bench, {
    MINTONCE_TLS_CERT_FILE: certFile,
    MINTONCE_TLS_KEY_FILE: keyFile,
    MINTONCE_ADMISSION_PORT: String(port),
  })
  const empty = createServer(
    { cert: await readFile(certFile), key: await readFile(keyFile) },
    async (asked, answer) => {
      const { request, ...review }: Anything = await json(asked)
      answer.setHeader('content-type', 'application/json')
      answer.end(JSON.stringify({ ...review, response: { uid: request.uid, allowed: true } }))
    },
  )
  await once(empty.listen(0, '127.0.0.1'), 'listening')
  bench.atEnd(() => empty.close())

  /** Gives a new tenant its own webhooks. They fail closed, because a skipped review would look fast. */
  async function changeThrough(name: string, webhookPort: number) {
    const { namespace, release } = await addTenant()
    await plane.kubectl([
      '-n',
      namespace,
      'create',
      'rolebinding',
      'bench',
      '--clusterrole=cluster-admin',
      `--serviceaccount=${namespace}:admin`,
    ])
    const own = {
      namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': namespace } },
      failurePolicy: 'Fail',
    }
    const narrow = ({ webhooks, ...configuration }: Anything) => ({
      ...configuration,
      metadata: { name },
      webhooks: webhooks.map((hook: Anything) => ({ ...hook, ...own, name: `${name}.${hook.name}` })),
    })
    await applyWebhooks({ ca: plane.ca, apply: (all: Anything) => plane.apply(all.map(narrow)) }, webhookPort)
    bench.atEnd(() =>
      plane.kubectl(['delete', 'validatingwebhookconfiguration,mutatingwebhookconfiguration', name]),
    )
    await release('Postgres', 'orders', withUsers(['a', 'b']))
    const send = createBareClient({
      url: plane.url,
      ca: plane.ca,
      token: await plane.tokenOf(namespace, 'admin'),
    })
    const path = `/apis/helm.toolkit.fluxcd.io/v2/namespaces/${namespace}/helmreleases/postgres-orders`
    let size = 0
    const change = () => timed(() => send('PATCH', path, { spec: { values: { size: String(++size) } } }))
    await until(`kube-apiserver calls the webhooks ${name}`, async () => {
      await change()
      const { stdout } = await plane.kubectl(['get', '--raw', '/metrics'])
      return stdout.includes(`apiserver_admission_webhook_request_total{code="200",name="${name}.`)
    })
    return change
  }
  const ours = await changeThrough('mintonce', port)
  const baseline = await changeThrough('empty', (empty.address() as AddressInfo).port)
  // The API server asks etcd for progress at most every 100 ms, so one review's list would delay the next.
  const pairs = await inPairs(bench, { rounds: 30, warmUp: 20, pauseMs: 120 }, { ours, baseline })
  return [{ what: 'admitting a change of values', against: 'empty webhooks', ...pairs }]
}
