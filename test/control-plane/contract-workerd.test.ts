import { startRealApiServer } from '../support/backends/real-api-server.ts'
import { workerd } from '../support/backends/workerd.ts'
import { contract } from '../support/contract/contract.ts'

contract('in workerd, on kube-apiserver', async () => workerd(await startRealApiServer()))
