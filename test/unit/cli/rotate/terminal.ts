/** Runs `mintonce rotate` beside the simulated Login controller. */
import { type RotateOptions, rotate } from '../../../../cli/rotate/rotate.ts'
import type { RotateServices } from '../../../../cli/rotate/services.ts'
import type { Anything } from '../../../support/kube.ts'
import { SimulatedController } from '../../controllers/logins/simulation/controller.ts'
import { type Setup, World } from '../../controllers/logins/simulation/world.ts'

export const ASK = { isLeaked: false, force: false, timeoutMs: undefined }
export const WAIT = { isLeaked: false, force: false, timeoutMs: 30_000 }
export const LEAKED = { isLeaked: true, force: false, timeoutMs: 30_000 }

/** A running application, and a terminal. A test changes `hooks` and `services`. */
export async function start(setup?: Setup) {
  const world = new World(setup)
  const helper = new SimulatedController(world)
  await helper.until('Delivered')
  helper.letWorldMove()

  const hooks = {
    beforeCall: async (): Promise<unknown> => undefined,
    duringPause: async (): Promise<unknown> => helper.reconcile(),
    /** Changes what a read of a Credential shows. */
    editCredential: (_credential: Anything): unknown => undefined,
  }
  const hooked =
    (call: (...args: Anything[]) => Anything) =>
    async (...args: Anything[]) => {
      await hooks.beforeCall()
      return call(...args)
    }
  const printed: string[] = []
  const complaints: string[] = []
  const services = {
    logins: {
      get: hooked(() => world.login),
      setRequest: hooked((_name, request) => {
        world.edit({ rotation: { ...world.login.spec.rotation, request } })
        return world.login
      }),
      findAccountSetsUsing: async (): Promise<readonly string[]> => [],
      findAccountSetsOf: async (): Promise<readonly Anything[]> => [],
    },
    mintonce: {
      get: hooked(async (name) => {
        const answer = structuredClone(await world.database.asHelper.get(name))
        if (answer.ok) hooks.editCredential(answer.value)
        return answer
      }),
      revoke: hooked(world.database.asAdministrator.revoke),
    },
    newRequest: () => `request-${world.unique()}`,
    now: () => world.now,
    async sleep(milliseconds) {
      await hooks.duringPause()
      world.wait(milliseconds)
      world.runEngine()
      world.roll()
    },
    print: (text) => void printed.push(text),
    printError: (text) => void complaints.push(text),
  } satisfies RotateServices

  async function run(options: RotateOptions) {
    const code = await rotate(services, { namespace: 'shop', name: 'orders' }, options)
    return { code, stdout: printed.splice(0).join('\n'), stderr: complaints.splice(0).join('\n') }
  }
  return { world, helper, hooks, services, run, old: world.pair }
}
