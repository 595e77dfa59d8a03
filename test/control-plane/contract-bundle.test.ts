import { contract } from '../contract/contract.ts'
import { imageBundle } from '../support/backends/bundle.ts'
import { startRealApiServer } from '../support/backends/real-api-server.ts'

contract("as the image's bundle, on kube-apiserver", async () => imageBundle(await startRealApiServer()))
