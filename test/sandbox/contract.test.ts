import { inProcess } from '../support/backends/in-process.ts'
import { startSandboxApiServer } from '../support/backends/sandbox-api-server.ts'
import { contract } from '../support/contract/contract.ts'

contract('in process, on the sandbox', async () => inProcess(await startSandboxApiServer()))
