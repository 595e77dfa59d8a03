/** One watch for each kind, shared by all scenarios, so that they can poll without any request. */
import { readFile } from 'node:fs/promises'
import type { IncomingMessage } from 'node:http'
import { get } from 'node:https'
import { createInterface } from 'node:readline'
import { LOGIN_API_VERSION } from '../../../../src/k8s/crds/login.ts'
import type { ControlPlane } from '../../../support/control-plane/start.ts'
import { type Anything, adminOf } from '../../../support/kube.ts'
import { repeat } from '../../import-application.ts'

const PATHS = {
  Pod: '/api/v1/pods',
  Secret: '/api/v1/secrets',
  Deployment: '/apis/apps/v1/deployments',
  StatefulSet: '/apis/apps/v1/statefulsets',
  Job: '/apis/batch/v1/jobs',
  Login: `/apis/${LOGIN_API_VERSION}/logins`,
}

type Kind = keyof typeof PATHS
type Listener = (object: Anything) => void

export async function startWatchCache(plane: ControlPlane) {
  const pair = await plane.clientCertificateFor('watch-cache', ['system:masters'])
  const tls = { ca: plane.ca, cert: await readFile(pair.certFile), key: await readFile(pair.keyFile) }
  const aborter = new AbortController()
  const stored = new Map<string, Map<string, Anything>>()
  const listeners = new Map<string, Listener[]>()
  let failure: unknown

  function objectsIn(kind: Kind, namespace: string): Map<string, Anything> {
    const objects = stored.get(`${kind} ${namespace}`) ?? new Map()
    stored.set(`${kind} ${namespace}`, objects)
    return objects
  }

  function store(kind: Kind, object: Anything, isDeleted = false): void {
    const { namespace, name } = object.metadata
    if (isDeleted) return void objectsIn(kind, namespace).delete(name)
    objectsIn(kind, namespace).set(name, { kind, ...object })
    for (const listener of listeners.get(`${kind} ${namespace}`) ?? []) listener(object)
  }

  /** Returns the last version, because the API server may close a watch at any time. */
  async function watchFrom(kind: Kind, version: string): Promise<string> {
    const url = `${plane.url}${PATHS[kind]}?watch=true&allowWatchBookmarks=true&resourceVersion=${version}`
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      get(url, { ...tls, signal: aborter.signal }, resolve).on('error', reject)
    })
    let last = version
    for await (const line of createInterface(response)) {
      const { type, object } = JSON.parse(line)
      if (response.statusCode === 429) break
      if (!type || type === 'ERROR') throw new Error(`the watch of ${PATHS[kind]} failed: ${line}`)
      if (type !== 'BOOKMARK') store(kind, object, type === 'DELETED')
      last = object.metadata.resourceVersion
    }
    return last
  }

  async function follow(kind: Kind) {
    const { items, metadata } = await adminOf(plane.adminFetch).get(PATHS[kind])
    for (const object of items) store(kind, object)
    let version: string = metadata.resourceVersion
    return repeat(async () => {
      version = await watchFrom(kind, version).catch((error) => {
        failure = error
        throw error
      })
    })
  }

  function read(kind: Kind, namespace: string): ReadonlyMap<string, Anything> {
    if (failure) throw failure
    return objectsIn(kind, namespace)
  }

  const stops = await Promise.all((Object.keys(PATHS) as Kind[]).map(follow))
  return {
    list: (kind: Kind, namespace: string): readonly Anything[] => [...read(kind, namespace).values()],
    find: (kind: Kind, namespace: string, name: string): Anything => read(kind, namespace).get(name),
    /** Reports every version, including those that polling would miss. */
    listen(kind: Kind, namespace: string, listener: Listener): void {
      listeners.set(`${kind} ${namespace}`, [...(listeners.get(`${kind} ${namespace}`) ?? []), listener])
    },
    async stop(): Promise<void> {
      const stopping = Promise.allSettled(stops.map((stop) => stop()))
      aborter.abort()
      await stopping
    },
  }
}
