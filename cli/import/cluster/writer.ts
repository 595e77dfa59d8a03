/** The Kubernetes writes made by `prepare` and `finish`. */

import { send } from '../../../controllers/k8s/client.ts'
import { loginsPath, secretsPath } from '../../../controllers/k8s/paths.ts'
import { discard } from '../../../controllers/k8s/responses.ts'
import type { Fetch } from '../../../src/core/deps.ts'
import { IMPORT_FIELD_MANAGER } from '../../../src/core/imported.ts'
import type { Name } from '../../../src/k8s/crds/login.ts'
import type { Secret } from '../../../src/k8s/objects.ts'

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
