import { startSandboxApiServer } from '../support/backends/sandbox-api-server.ts'
import { workerd } from '../support/backends/workerd.ts'
import { contract } from '../support/contract/contract.ts'

contract('in workerd, on the sandbox', async () => workerd(await startSandboxApiServer()))
