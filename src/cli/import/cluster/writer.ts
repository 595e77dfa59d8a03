/** The Kubernetes writes made by `prepare` and `finish`. */

import type { Fetch } from '../../../core/deps.ts'
import { parseJson, textAt } from '../../../core/json.ts'
import { timeLimit } from '../../../core/time-limit.ts'
import { describeError } from '../../../k8s/client/call-error.ts'
import { TIMEOUT_MS } from '../../../k8s/client/responses.ts'
import { LOGINS, type Name } from '../../../k8s/crds/login.ts'
import { joinPath } from '../../../k8s/names.ts'
import { KUBE_ORIGIN } from '../../../k8s/send.ts'
import { ImportError } from '../findings.ts'

const FIELD_MANAGER = 'mintonce-import'

const ROOTS = { Secret: ['api', 'v1'], Login: ['apis', LOGINS.group, LOGINS.version] }

type Kind = keyof typeof ROOTS

export function createClusterWriter(fetch: Fetch) {
  async function send(
    method: 'POST' | 'PATCH',
    kind: Kind,
    { namespace, name }: Name,
    body: object,
  ): Promise<void> {
    const collection = [...ROOTS[kind], 'namespaces', namespace, `${kind.toLowerCase()}s`]
    const path = joinPath(...collection, ...(method === 'PATCH' ? [name] : []))
    const headers = {
      'Content-Type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
    }
    const failure = `cannot ${method === 'PATCH' ? 'change' : 'create'} the ${kind} ${namespace}/${name}`
    const { signal, release } = timeLimit(TIMEOUT_MS)
    try {
      const url = `${KUBE_ORIGIN}${path}?fieldManager=${FIELD_MANAGER}`
      const response = await fetch(new Request(url, { method, headers, signal, body: JSON.stringify(body) }))
      const status = parseJson(await response.text())
      if (response.ok) return
      // An admission webhook may quote the Secret that it rejects.
      const isSafe = kind !== 'Secret' || textAt(status, 'message')?.includes(' cannot ')
      throw new ImportError(
        `${failure}: ${response.status}, ${textAt(status, isSafe ? 'message' : 'reason') ?? 'rejected'}`,
      )
    } catch (error) {
      throw error instanceof ImportError ? error : new ImportError(`${failure}: ${describeError(error)}`)
    } finally {
      release()
    }
  }
  return {
    create: (kind: Kind, name: Name, object: object) => send('POST', kind, name, object),
    /** With a resourceVersion in it, the patch fails if the object has changed. */
    patch: (kind: Kind, name: Name, patch: object) => send('PATCH', kind, name, patch),
  }
}
