import { GROUP } from '../contract/backend.ts'
import { contractBehindProxy } from '../contract/contract.ts'
import { startAggregated } from '../support/control-plane/aggregated.ts'
import { aggregatedBackend } from './aggregated-backend.ts'

contractBehindProxy('behind the aggregation layer of kube-apiserver', async () =>
  aggregatedBackend(await startAggregated(undefined, GROUP)),
)
