/** Builds every Go program in the order that `.ci/run` needs them, so that CI can compile while its first tests wait. */
import { goTools } from './go.ts'
import { controlPlanePrograms } from './programs.ts'

const FOR_PODS = ['cloudnative-pg', 'helm-controller', 'mariadb-operator', 'knative']
const FOR_OTHERS = ['external-secrets', 'flux-notification', 'flux-values', 'opentofu']

for (const module of [...FOR_PODS, ...FOR_OTHERS]) await goTools(module)
process.env.TEST_KUBERNETES = 'newest'
await controlPlanePrograms()
