import { join } from 'node:path'
import { cachedFolder } from './cache.ts'
import { succeed } from './command.ts'
import { goTools } from './go.ts'

const MODULE = join(import.meta.dirname, 'flux-notification')
const INPUTS = ['go.mod', 'go.sum', 'crds.go'].map((name) => join(MODULE, name))

/**
 * The folder of the definitions that Flux's notification-controller ships (Provider, Alert), generated once from its API
 * package into the cache folder.
 */
export function fluxNotificationCrds(): Promise<string> {
  return cachedFolder('flux-notification', INPUTS, async (unfinished) => {
    const generator = join(await goTools('flux-notification'), 'controller-gen')
    const paths = 'paths=github.com/fluxcd/notification-controller/api/v1beta3'
    const args = ['crd', paths, `output:crd:dir=${unfinished}`]
    await succeed(generator, args, { cwd: MODULE, env: { CGO_ENABLED: '0' } })
  })
}
