/** One pod of the standalone installation on the test node, called through kube-apiserver. */
import { readFile } from 'node:fs/promises'
import type { IncomingMessage } from 'node:http'
import { Agent, type RequestOptions, request } from 'node:https'
import { KubeConfig } from '@kubernetes/client-node'
import { apply, kubectl, retry } from '../test/pods/cluster.ts'

export const CREDENTIALS = '/apis/credentials.cozystack.io/v1alpha1/namespaces/default/credentials'

/** Installs mintonce, and declares the PostgreSQL accounts u0, u1 and so on. */
export async function startOnePod(accounts: number) {
  const [secret = ''] = (await readFile('examples/any-cluster/postgres.yaml', 'utf8')).split('---')
  const names = Array.from({ length: accounts }, (_, index) => `u${index}`)
  await apply((await kubectl('kustomize deploy/standalone')).replace('replicas: 2', 'replicas: 1'))
  await apply(names.map((name) => secret.replace(/(orders\.)?web/g, name)).join('---\n'))
  const { metadata } = JSON.parse(await retry(() => kubectl(`get --raw ${CREDENTIALS}`)))

  const config = new KubeConfig()
  const tls: RequestOptions = {}
  config.loadFromDefault()
  await config.applyToHTTPSOptions(tls)
  const agent = new Agent({ keepAlive: true })
  const send = (method: string, path: string, body?: object) =>
    new Promise<IncomingMessage>((resolve) => {
      request(`${config.getCurrentCluster()?.server}${path}`, { ...tls, agent, method }, resolve).end(
        JSON.stringify(body),
      )
    })
  return { names, send, resourceVersion: metadata.resourceVersion as string }
}
