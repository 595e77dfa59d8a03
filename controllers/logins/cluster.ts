/** The Login controller's Kubernetes API calls, except its informers. They throw `CallError`s, which are safe to show. */
import type { Fetch } from '../../src/core/deps.ts'
import { toTimestamp } from '../../src/core/text.ts'
import type { Login, LoginStatus, Name } from '../../src/k8s/crds/login.ts'
import type { Secret } from '../../src/k8s/objects.ts'
import { toWorkloadPatch } from '../../src/k8s/pods/kinds.ts'
import { unless } from '../k8s/call-error.ts'
import { requestObject, send } from '../k8s/client.ts'
import { collectList } from '../k8s/lists.ts'
import { METADATA_ONLY } from '../k8s/media-types.ts'
import { loginsPath } from '../k8s/paths.ts'
import { discard } from '../k8s/responses.ts'
import { getSecret, toSecretWrite } from '../k8s/secrets.ts'
import { writeStatus } from '../k8s/status.ts'
import { createEventWriter } from '../runtime/report.ts'
import { createThrottle } from '../runtime/throttle.ts'
import { type AdminSecretUse, findAdminSecretUses } from './admin-secret.ts'
import { type Consumer, kubectlName } from './consumers/consumers.ts'
import { kindOf, workloadPath } from './consumers/kinds.ts'
import { type ConsumerListOptions, createConsumerLists } from './consumers/lists.ts'
import { PASSWORD_MANAGER } from './consumers/old-pods.ts'
import { readPodsVersion } from './consumers/watches.ts'
import { summarize } from './login-summary.ts'

const MANAGER = 'mintonce-logins'

const LARGE_WORKLOAD_BYTES = 64 * 1024
/** How many reads of an object a patch counts as. The API server decodes, compares and encodes all of it several times. */
const PATCH_COST = 5

export type LoginCluster = ReturnType<typeof createCluster>

export function createCluster(fetch: Fetch, listOptions: ConsumerListOptions = {}) {
  const takeTurn = createThrottle()

  /**
   * Throttles the restarts in a namespace after a patch of a large workload. Such patches would otherwise keep the API
   * server busy and slow down every other namespace.
   */
  async function pauseRestarts(namespace: string, bytes: number): Promise<void> {
    const endTurn = await takeTurn(namespace)
    endTurn(bytes * PATCH_COST)
  }

  async function restart(namespace: string, workload: Consumer, body: object, isDryRun: boolean) {
    const path = workloadPath(kindOf(workload), namespace, workload.name)
    const what = `restart ${kubectlName(workload)}`
    const query = { fieldManager: MANAGER, ...(isDryRun && { dryRun: 'All' }) }
    const patch = send(fetch, { what, method: 'PATCH', path, query, body }, discard)
    // `discard` returns the size of the response, which is the patched workload.
    const bytes = (await patch.catch(unless(404))) ?? 0
    if (bytes > LARGE_WORKLOAD_BYTES) await pauseRestarts(namespace, bytes)
  }

  return {
    /** Lists the Logins of one namespace or of all, each reduced by `summarize`. */
    listLogins: (namespace: string | undefined): Promise<readonly Login[]> =>
      collectList(fetch, { what: 'Logins', path: loginsPath(namespace) }, summarize),

    async getLogin({ namespace, name }: Name) {
      const path = loginsPath(namespace, name)
      return requestObject<Login>(fetch, { what: 'read the Login', path }).catch(unless(404))
    },

    setStatus: (login: Login, status: LoginStatus): Promise<Login> =>
      writeStatus(fetch, loginsPath(login.metadata.namespace, login.metadata.name), { ...login, status }),

    getSecret: (name: Name): Promise<Secret | undefined> => getSecret(fetch, name),

    /** Empty without permission to list AccountSets, which a pipeline or a role from an earlier release may lack. */
    findAdminSecretUses: async (secret: Name): Promise<readonly AdminSecretUse[]> =>
      (await findAdminSecretUses(fetch, secret).catch(unless(403))) ?? [],

    /** Creates the Secret, or replaces exactly the version `before`. */
    async writeSecret(
      secret: Secret,
      before: Secret | undefined,
      { isDryRun = false, hasNewPassword = false } = {},
    ): Promise<void> {
      // A separate manager for new passwords makes the API server record the time of the delivery in `managedFields`.
      const fieldManager = hasNewPassword ? PASSWORD_MANAGER : MANAGER
      const write = toSecretWrite(secret, before, { fieldManager, ...(isDryRun && { dryRun: 'All' }) })
      // By default, the response repeats the whole Secret, which may be large.
      await send(fetch, { ...write, accept: METADATA_ONLY }, discard)
    },

    ...createConsumerLists(fetch, listOptions),

    readPodsVersion: (namespace: string) => readPodsVersion(fetch, namespace),

    /** Restarts a workload by setting annotations on its pod template. A workload that has been deleted is ignored. */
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
     * Restarts an Argo Rollout by setting `spec.restartAt`. A real restart fails with a conflict if the Rollout has changed
     * since it was listed, because it may have been scaled to one replica, or another Login may have set a later time.
     */
    async setRestartAt(namespace: string, rollout: Consumer, time: number, { isDryRun = false } = {}) {
      const precondition = !isDryRun && { metadata: { resourceVersion: rollout.argo?.resourceVersion } }
      const body = { ...precondition, spec: { restartAt: toTimestamp(time) } }
      await restart(namespace, rollout, body, isDryRun)
    },

    createEvent: createEventWriter(fetch),
  }
}
