/** The Kubernetes writes made by `prepare` and `finish`. */

import type { Fetch } from '../../../core/deps.ts'
import { IMPORT_FIELD_MANAGER } from '../../../core/imported.ts'
import { send } from '../../../k8s/client/client.ts'
import { loginsPath, secretsPath } from '../../../k8s/client/paths.ts'
import { discard } from '../../../k8s/client/responses.ts'
import type { Name } from '../../../k8s/crds/login.ts'
import type { Secret } from '../../../k8s/objects.ts'

const PATHS = { Secret: secretsPath, Login: loginsPath }
type Kind = keyof typeof PATHS

export function createClusterWriter(fetch: Fetch) {
  const query = { fieldManager: IMPORT_FIELD_MANAGER }
  return {
    async create(kind: Kind, { namespace, name }: Name, body: object): Promise<void> {
      const what = `create the ${kind} ${namespace}/${name}`
      await send(fetch, { what, method: 'POST', path: PATHS[kind](namespace), query, body }, discard)
    },
    /** Patches the object. With a resourceVersion in `body`, the patch fails if the object has changed. */
    async patch(kind: Kind, { namespace, name }: Name, body: object, stored?: Secret): Promise<void> {
      const what = `change the ${kind} ${namespace}/${name}`
      const path = PATHS[kind](namespace, name)
      await send(fetch, { what, method: 'PATCH', path, query, body, stored }, discard)
    },
  }
}
