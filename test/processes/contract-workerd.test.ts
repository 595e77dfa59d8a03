import { contract } from '../contract/contract.ts'
import { startSandboxApiServer } from '../support/backends/sandbox-api-server.ts'
import { workerd } from '../support/backends/workerd.ts'

contract('in workerd, on the sandbox', async () => workerd(await startSandboxApiServer()))
