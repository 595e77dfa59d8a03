import { afterAll, beforeAll, describe } from 'vitest'
import { type KubeApi, openNamespace } from './client.ts'
import { access } from './suite/access.ts'
import { deletes } from './suite/deletes.ts'
import { reads } from './suite/reads.ts'
import { writes } from './suite/writes.ts'

/** Runs on kube-apiserver 1.36 and on the sandbox, to show that they agree in what mintonce relies on. */
export function kubeApi(name: string, start: () => Promise<KubeApi>): void {
  describe(name, () => {
    let api: KubeApi
    beforeAll(async () => {
      api = await start()
    })
    afterAll(() => api?.stop?.())
    for (const suite of [writes, deletes, reads, access]) suite(() => openNamespace(api))
  })
}
