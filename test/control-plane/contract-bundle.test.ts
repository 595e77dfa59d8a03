import { nodeProcess } from '../support/backends/node-process.ts'
import { startRealApiServer } from '../support/backends/real-api-server.ts'
import { contract } from '../support/contract/contract.ts'

contract('as a Node process, on kube-apiserver', async () => nodeProcess(await startRealApiServer()))
