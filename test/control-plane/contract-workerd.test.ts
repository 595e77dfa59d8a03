import { describe } from 'vitest'
import { contract } from '../contract/contract.ts'
import { startRealApiServer } from '../support/backends/real-api-server.ts'
import { workerd } from '../support/backends/workerd.ts'
import { IS_SOAK } from '../support/soak.ts'

// Every run has the contract in workerd on the sandbox, and worker.test.ts has workerd on kube-apiserver.
describe.runIf(IS_SOAK)('SOAK=1', () => {
  contract('in workerd, on kube-apiserver', async () => workerd(await startRealApiServer()))
})
