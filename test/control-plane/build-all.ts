/** Builds every Go program in the order that `.ci/run` needs them, so that CI can compile while its first tests wait. */
import { goTools } from './go.ts'
import { controlPlanePrograms } from './programs.ts'

const FOR_CLUSTER = ['flux-notification', 'knative', 'flux-values', 'opentofu', 'external-secrets']
const FOR_PODS = ['cloudnative-pg', 'helm-controller', 'mariadb-operator']

for (const module of [...FOR_CLUSTER, ...FOR_PODS]) await goTools(module)
process.env.TEST_KUBERNETES = 'newest'
await controlPlanePrograms()
