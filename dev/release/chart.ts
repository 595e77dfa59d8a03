/** `npm run chart` regenerates the manifests of the Helm chart from `deploy/` and `knative/`. It requires kubectl. */
import { CHART, IMAGE, writeChartManifests } from './manifests.ts'

await writeChartManifests(CHART, IMAGE).catch((error: Error) => {
  process.stderr.write(`error: ${error.message}\n`)
  process.exitCode = 1
})
