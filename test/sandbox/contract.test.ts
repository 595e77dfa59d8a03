import { contract } from '../contract/contract.ts'
import { inProcess } from '../support/backends/in-process.ts'
import { startSandboxApiServer } from '../support/backends/sandbox-api-server.ts'

contract('in process, on the sandbox', async () => inProcess(await startSandboxApiServer()))
