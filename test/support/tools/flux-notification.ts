import { join } from 'node:path'
import { succeed } from '../processes/command.ts'
import { cachedFolder } from './cache.ts'
import { goTools } from './go.ts'

const MODULE = join(import.meta.dirname, 'go/flux-notification')
const INPUTS = ['go.mod', 'go.sum', 'crds.go'].map((name) => join(MODULE, name))

/** Generates the CRDs of Flux's notification-controller (Provider, Alert) once, and returns their folder. */
export function fluxNotificationCrds(): Promise<string> {
  return cachedFolder('flux-notification', INPUTS, async (unfinished) => {
    const generator = join(await goTools('flux-notification'), 'controller-gen')
    const paths = 'paths=github.com/fluxcd/notification-controller/api/v1beta3'
    const args = ['crd', paths, `output:crd:dir=${unfinished}`]
    await succeed(generator, args, { cwd: MODULE, env: { CGO_ENABLED: '0' } })
  })
}
