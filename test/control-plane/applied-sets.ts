/** Edits AccountSets as Flux and Helm 4 do: each edit is a server-side apply of the whole manifest. */
import { expect, vi } from 'vitest'
import { mergePatch } from '../../cli/sandbox/patch.ts'
import { ACCOUNT_SET_API_VERSION } from '../../src/k8s/crds/account-set.ts'
import { setsIn } from '../support/control-plane/account-set-place.ts'
import type { ControlPlane } from '../support/control-plane/start.ts'
import { type Anything, adminOf } from '../support/kube.ts'
import { SOON } from './policy-objects.ts'

export function appliedSets(plane: () => ControlPlane, namespace: string) {
  /** The manifests that were stored for each AccountSet, newest first. */
  const histories = new Map<string, readonly unknown[]>()
  const get = (name: string): Promise<Anything> =>
    adminOf(plane().adminFetch).get(`${setsIn(namespace)}/${name}`)

  /** `change` is a JSON merge patch for the last manifest that was stored. */
  function apply(name: string, change: object, options = {}) {
    const empty = { apiVersion: ACCOUNT_SET_API_VERSION, kind: 'AccountSet', metadata: { name } }
    return send(name, mergePatch(histories.get(name)?.[0] ?? empty, change), options)
  }

  async function send(name: string, manifest: unknown, { user = '', isDryRun = false } = {}) {
    const query = `?fieldManager=gitops&force=true${isDryRun ? '&dryRun=All' : ''}`
    const response = await plane().adminFetch(
      new Request(`${plane().url}${setsIn(namespace)}/${name}${query}`, {
        method: 'PATCH',
        headers: {
          'Content-Type': 'application/apply-patch+yaml',
          ...(user && { 'Impersonate-User': user }),
        },
        body: JSON.stringify(manifest),
      }),
    )
    if (response.ok && !isDryRun) histories.set(name, [manifest, ...(histories.get(name) ?? [])])
    const { message } = Object(await response.json())
    return { code: response.status, message, warning: response.headers.get('Warning') }
  }

  async function waitForStatus(name: string): Promise<void> {
    const { generation } = (await get(name)).metadata
    await vi.waitFor(async () => expect((await get(name)).status.observedGeneration).toBe(generation), SOON)
  }

  return {
    get,
    apply,
    waitForStatus,
    /** Applies the manifest before the last one again. */
    revert: (name: string) => send(name, histories.get(name)?.[1]),
    dryRun: (name: string, change: object, user = '') => apply(name, change, { user, isDryRun: true }),

    /** Stores the change, and waits until the operator has written the status. */
    async commit(name: string, change: object, user = ''): Promise<void> {
      expect(await apply(name, change, { user })).toMatchObject({ message: undefined })
      await waitForStatus(name)
    },
  }
}
