/** Runs `mintonce rotate-admin` against the Kubernetes API of an operator world, and can stop it at any of its calls. */
import { randomBytes } from 'node:crypto'
import { expect, onTestFinished } from 'vitest'
import { rotateAdmin } from '../../../cli/rotate-admin/rotate-admin.ts'
import type { OpenSession, Session } from '../../../cli/rotate-admin/servers/session.ts'
import type { RotateAdminServices } from '../../../cli/rotate-admin/services.ts'
import { CallError } from '../../../controllers/k8s/call-error.ts'
import { sleep } from '../../../src/core/time-limit.ts'
import type { AccountSet } from '../../../src/k8s/crds/account-set.ts'
import { decode } from '../kube.ts'
import type { World } from './operator-world.ts'

export interface RunOptions {
  readonly allowSuperuser?: boolean
  readonly isForced?: boolean
  /** Replaces calls to the Kubernetes API. */
  readonly cluster?: Partial<RotateAdminServices['cluster']>
  /** More AccountSets in the namespace. */
  readonly neighbors?: readonly AccountSet[]
  /** Runs before and after each call, with a name such as `before setVerifier`. The command waits for it. */
  readonly onStep?: (step: string) => unknown
  /** Each of the command's pauses moves its clock ahead by this much. */
  readonly pauseMs?: number
}

/** The values of the Secret `admin`. */
export const readAdminSecret = (world: World): Readonly<Record<string, string | undefined>> =>
  Object.fromEntries(
    Object.entries(world.secrets.get('admin').data).map(([key, value]) => [key, decode(value as string)]),
  )

export function startRotation(world: World, openSession: OpenSession, options: RunOptions = {}) {
  const { allowSuperuser = false, isForced = false, neighbors = [], onStep, pauseMs = 0 } = options
  const lines: string[] = []
  const sessions: Session[] = []
  const secrets = new Set<string>()
  let aheadMs = 0

  const asStep =
    <Args extends unknown[], T>(name: string, call: (...args: Args) => Promise<T>) =>
    async (...args: Args): Promise<T> => {
      await onStep?.(`before ${name}`)
      const result = await call(...args)
      await onStep?.(`after ${name}`)
      return result
    }

  const services: RotateAdminServices = {
    cluster: {
      getId: world.services.cluster.getId,
      listAccountSets: asStep('listAccountSets', async () => [world.set(), ...neighbors]),
      getSecret: asStep('getSecret', async (_namespace, name) => world.secrets.get(name)),
      updateSecret: asStep('updateSecret', async (secret) => {
        const { name, resourceVersion } = secret.metadata
        if (world.secrets.get(name).metadata.resourceVersion !== resourceVersion)
          throw new CallError('conflict', 409)
        return world.store(secret)
      }),
      ...options.cluster,
    },
    withRoute: ({ host, port }, _server, work) => work({ host, port }),
    openSession: asStep('openSession', async (endpoint, host) => {
      if (endpoint.password) secrets.add(endpoint.password)
      const session = await openSession(endpoint, host)
      sessions.push(session)
      const setVerifier: Session['setVerifier'] = (verifier) => {
        secrets.add(verifier.slice(-24))
        return session.setVerifier(verifier)
      }
      return {
        ...session,
        tryLock: asStep('tryLock', session.tryLock),
        setVerifier: asStep('setVerifier', setVerifier),
      }
    }),
    randomBytes,
    now: () => Date.now() + aheadMs,
    sleep() {
      aheadMs += pauseMs
      return sleep(20)
    },
    print: (line) => void lines.push(line),
    printError: (line) => void lines.push(line),
  }

  const output = () => lines.join('\n')
  /** As when the process dies, or the server drops an idle connection. */
  function disconnect(): void {
    for (const session of sessions) session.close()
  }
  onTestFinished(disconnect)

  const { namespace, name } = world.set().metadata
  const finished = rotateAdmin(services, { namespace, name, allowSuperuser, isForced }).then((code) => {
    expect([...secrets].filter((secret) => output().includes(secret))).toEqual([])
    return { code, output: output() }
  })
  return { finished, output, disconnect }
}
