/**
 * `npm run test:prepare [-- JOB…]` downloads and builds what these jobs of `.ci/run` need, or what all of them need.
 * That takes minutes on a new machine, so `.ci/run` does it first, and no test's time limit has to cover it.
 */
import { IS_USUAL_RUN } from '../../sizes.ts'
import { findChromium } from '../browser/chromium.ts'
import { platformCrds } from '../control-plane/crds.ts'
import { installFieldServers } from '../databases/field.ts'
import { installMysql } from '../databases/mysql.ts'
import { prepareNode } from '../node/prepare.ts'
import { jobsOf } from '../pages/ci-steps.ts'
import { installEngines } from './debian.ts'
import { fluxNotificationCrds } from './flux-notification.ts'
import { goTools } from './go.ts'
import { installKafka, installOpenSearch } from './java.ts'
import { installGolangMigrate, installNodePgMigrate } from './migration-tools.ts'
import { controlPlanePrograms, program } from './programs.ts'
import { buildRelease, LAST_RELEASE } from './releases.ts'

type Step = () => Promise<unknown>

const onlyInFullRun = (...steps: readonly Step[]): readonly Step[] => (IS_USUAL_RUN ? [] : steps)
const compile = (module: string) => () => goTools(module)
const newest = (name: 'kube-apiserver' | 'kubectl') => () => program(name, 'newest')
const node = (images?: string) => () => prepareNode(images)
const lastRelease = () => buildRelease(LAST_RELEASE)

const CONTROL_PLANE = [controlPlanePrograms, platformCrds]
const DATABASES = [installEngines, installFieldServers, installMysql]

/** By the name of a job, without the number of its shard. */
function stepsOf(job: string): readonly Step[] {
  switch (job) {
    case 'readme':
      return []
    case 'processes':
      return onlyInFullRun(...CONTROL_PLANE, ...DATABASES, lastRelease, () => program('vault'))
    case 'released-builds':
      return [...CONTROL_PLANE, ...DATABASES, lastRelease]
    case 'control-plane':
      return [
        ...CONTROL_PLANE,
        ...DATABASES,
        lastRelease,
        ...onlyInFullRun(
          ...['argo-rollouts', 'external-secrets', 'flux-values', 'terraform-provider-caller'].map(compile),
          ...['argo-cd', 'kubelogin'].map(compile),
          fluxNotificationCrds,
          installGolangMigrate,
          installNodePgMigrate,
        ),
      ]
    case 'newest-control-plane':
      return [...CONTROL_PLANE, newest('kube-apiserver'), newest('kubectl')]
    case 'engines':
      return [
        ...DATABASES,
        ...onlyInFullRun(compile('external-secrets'), compile('knative'), installOpenSearch, installKafka),
      ]
    case 'browser':
      return [findChromium, ...onlyInFullRun(...CONTROL_PLANE, installEngines, compile('oauth2-proxy'))]
    case 'node':
      return [node()]
    case 'node-install':
      return [installEngines, lastRelease, node(job)]
    case 'bench':
      return [installEngines, lastRelease, node('platform')]
    default:
      return [installEngines, node(job)]
  }
}

const withoutShard = (job: string): string => job.replace(/-\d+$/, '')
const known = new Set(jobsOf(IS_USUAL_RUN ? 'usual' : 'full').map(withoutShard))
const jobs = process.argv.length > 2 ? process.argv.slice(2).map(withoutShard) : [...known]

const unknown = jobs.find((job) => !known.has(job))
if (unknown !== undefined) {
  console.error(`error: "${unknown}" is not a job. Choose from: ${[...known].join(', ')}`)
  process.exit(2)
}

const steps = new Set(jobs.flatMap(stepsOf)).values()

// Two at once, so that one compiles while the other downloads. They take their steps from the same iterator.
await Promise.all(
  [1, 2].map(async () => {
    for (const step of steps) await step()
  }),
)
