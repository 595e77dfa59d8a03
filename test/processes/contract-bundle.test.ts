import { describe } from 'vitest'
import { contract } from '../contract/contract.ts'
import { imageBundle } from '../support/backends/bundle.ts'
import { startSandboxApiServer } from '../support/backends/sandbox-api-server.ts'
import { IS_SOAK } from '../support/soak.ts'

// Every run has the bundle on kube-apiserver, and the sandbox in process.
describe.runIf(IS_SOAK)('SOAK=1', () => {
  contract("as the image's bundle, on the sandbox", async () => imageBundle(await startSandboxApiServer()))
})
