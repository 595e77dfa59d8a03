/** Reads and rotates the Login of the example application. */
import { randomUUID } from 'node:crypto'
import type { Fetch } from '../../../src/core/deps.ts'
import { textAt } from '../../../src/core/json.ts'
import { decodeData } from '../../../src/core/text.ts'
import { sleep } from '../../../src/core/time-limit.ts'
import { LOGIN_API_VERSION, type Login, readyCondition } from '../../../src/k8s/crds/login.ts'
import { KUBE_ORIGIN } from '../../../src/k8s/send.ts'
import { LOGIN } from '../../sandbox/database-example.ts'
import type { Credentials } from './postgresql.ts'

const LOGIN_URL = `${KUBE_ORIGIN}/apis/${LOGIN_API_VERSION}/namespaces/${LOGIN.namespace}/logins/${LOGIN.name}`
const SECRET_URL = `${KUBE_ORIGIN}/api/v1/namespaces/${LOGIN.namespace}/secrets/${LOGIN.name}`
const DELIVERY_MS = { poll: 50, limit: 90_000 }

/** The credentials in the application's Secret. */
export async function readDelivered(kube: Fetch): Promise<Credentials> {
  const secret = await (await kube(new Request(SECRET_URL))).json()
  const read = (key: string) => decodeData(textAt(secret, 'data', key)) ?? ''
  return { username: read('username'), password: read('password') }
}

export async function requestRotation(kube: Fetch): Promise<void> {
  const headers = { 'Content-Type': 'application/merge-patch+json' }
  const body = JSON.stringify({ spec: { rotation: { request: randomUUID() } } })
  const response = await kube(new Request(LOGIN_URL, { method: 'PATCH', headers, body }))
  if (!response.ok) throw new Error(`the sandbox rejected the rotation request (${response.status})`)
}

/** Waits until the Login is ready, and returns its reason and message. */
export async function waitForDelivery(kube: Fetch): Promise<string> {
  const deadline = performance.now() + DELIVERY_MS.limit
  let state = 'it has no status'
  while (performance.now() < deadline) {
    const login = (await (await kube(new Request(LOGIN_URL))).json()) as Login
    const ready = readyCondition(login)
    if (ready?.observedGeneration === login.metadata.generation) {
      state = `${ready.reason}: ${ready.message}`
      if (ready.status === 'True') return state
    }
    await sleep(DELIVERY_MS.poll)
  }
  throw new Error(`Login ${LOGIN.namespace}/${LOGIN.name} did not become ready (${state})`)
}
