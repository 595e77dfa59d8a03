/** The Login controller's Kubernetes API calls. Every failure becomes a `CallError`, whose message is safe to show. */
import type { V1Secret } from '@kubernetes/client-node'
import type { Fetch } from '../../core/deps.ts'
import { toTimestamp } from '../../core/text.ts'
import { unless } from '../../k8s/client/call-error.ts'
import { call, createApis, mergePatch } from '../../k8s/client/client.ts'
import { readList } from '../../k8s/client/responses.ts'
import { LOGINS, type Login, type LoginStatus, type Name } from '../../k8s/crds/login.ts'
import { joinPath, toScopeSegments } from '../../k8s/names.ts'
import { toWorkloadPatch } from '../../k8s/pods/kinds.ts'
import { createTurns } from '../runtime/throttle.ts'
import { type Consumer, kubectlName } from './consumers/consumers.ts'
import { collectionPath, kindOf } from './consumers/kinds.ts'
import { type ConsumerListOptions, createConsumerLists } from './consumers/lists.ts'
import { PASSWORD_MANAGER } from './consumers/old-pods.ts'
import { readPodsVersion } from './consumers/watches.ts'
import { summarize } from './login-summary.ts'

const MANAGER = 'mintonce-logins'

const LARGE_WORKLOAD_BYTES = 64 * 1024
/** For a patch, the API server decodes, compares and encodes the whole object several times. */
const PATCH_COST = 5

/** Undefined stands for all namespaces. */
export const loginsPath = (namespace: string | undefined): string =>
  joinPath('apis', LOGINS.group, LOGINS.version, ...toScopeSegments(namespace), LOGINS.plural)

export type Cluster = ReturnType<typeof createCluster>

export function createCluster(fetch: Fetch, listOptions: ConsumerListOptions = {}) {
  const { core, objects, createEvent } = createApis(fetch)
  const takeTurn = createTurns()

  /** Patches of large workloads would otherwise keep the API server busy, and so slow down every other namespace. */
  async function pauseRestarts(namespace: string, bytes: number): Promise<void> {
    const endTurn = await takeTurn(namespace)
    endTurn(bytes * PATCH_COST)
  }

  async function restart(namespace: string, workload: Consumer, body: object, isDryRun: boolean) {
    const path = `${collectionPath(kindOf(workload), namespace)}${joinPath(workload.name)}`
    const query = new URLSearchParams({ fieldManager: MANAGER, ...(isDryRun && { dryRun: 'All' }) })
    const patch = mergePatch(fetch, `${path}?${query}`, body)
    const bytes = (await call(`restart ${kubectlName(workload)}`, patch).catch(unless(404))) ?? 0
    if (bytes > LARGE_WORKLOAD_BYTES) await pauseRestarts(namespace, bytes)
  }

  return {
    /** Returns their summaries. */
    async listLogins(namespace: string | undefined): Promise<readonly Login[]> {
      const logins: Login[] = []
      const onItem = (login: Login) => void logins.push(summarize(login))
      await readList(fetch, { what: 'Logins', path: loginsPath(namespace), onItem })
      return logins
    },

    getLogin: ({ namespace, name }: Name) =>
      call<Login>('read the Login', objects.getNamespacedCustomObject({ ...LOGINS, namespace, name })).catch(
        unless(404),
      ),

    async setStatus(login: Login, status: LoginStatus): Promise<Login> {
      const { namespace, name } = login.metadata
      const request = { ...LOGINS, namespace, name, body: { ...login, status } }
      return call<Login>('write the status', objects.replaceNamespacedCustomObjectStatus(request))
    },

    getSecret: (name: Name) =>
      call(`read Secret ${name.name}`, core.readNamespacedSecret(name)).catch(unless(404)),

    /** Creates the Secret, or replaces exactly the version `before`. */
    async writeSecret(
      secret: V1Secret,
      before: V1Secret | undefined,
      { isDryRun = false, hasNewPassword = false } = {},
    ): Promise<void> {
      const { managedFields: _managedFields, ...metadata } = secret.metadata ?? {}
      const { namespace = '', name = '' } = metadata
      const request = {
        namespace,
        body: { ...secret, metadata },
        fieldManager: hasNewPassword ? PASSWORD_MANAGER : MANAGER,
        ...(isDryRun && { dryRun: 'All' }),
      }
      const write = before
        ? core.replaceNamespacedSecret({ ...request, name })
        : core.createNamespacedSecret(request)
      await call(`write Secret ${name}`, write, [secret, before ?? {}])
    },

    ...createConsumerLists(fetch, listOptions),

    readPodsVersion: (namespace: string) => call('list pods', readPodsVersion(fetch, namespace)),

    async annotatePods(
      namespace: string,
      workload: Consumer,
      annotations: Record<string, string>,
      { isDryRun = false } = {},
    ) {
      const body = toWorkloadPatch(kindOf(workload).kind, { metadata: { annotations } })
      await restart(namespace, workload, body, isDryRun)
    },

    /**
     * Fails with a conflict if the Rollout has changed since it was listed. It may have one replica by now, or another
     * Login may have set a later time.
     */
    async setRestartAt(namespace: string, rollout: Consumer, time: number, { isDryRun = false } = {}) {
      const precondition = !isDryRun && { metadata: { resourceVersion: rollout.argo?.resourceVersion } }
      const body = { ...precondition, spec: { restartAt: toTimestamp(time) } }
      await restart(namespace, rollout, body, isDryRun)
    },

    createEvent,
  }
}
