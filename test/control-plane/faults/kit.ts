import { expect } from 'vitest'
import { type AccountSetPlace, setsIn } from '../../support/control-plane/account-set-place.ts'
import type { Anything } from '../../support/kube.ts'
import { type Running, startProgram } from '../../support/processes/program.ts'
import { builtFile } from '../../support/tools/own-build.ts'

/** Long enough for several timeouts in a row on a busy machine. */
export const EVENTUALLY = { timeout: 180_000, interval: 500 }
export const LONG_TEST = { timeout: 900_000 }

/** Without resyncs, a controller can recover only through its own retries. */
export async function startController(
  command: 'operator' | 'deliver',
  kubeconfig: string,
  namespace: string,
): Promise<Running> {
  const flags = [`--kubeconfig=${kubeconfig}`, `--namespace=${namespace}`, '--port=0', '--resync=24h']
  return startProgram([process.execPath, await builtFile('cli.js'), command, ...flags], {
    ready: /"event":"started".*"port":(\d+)/,
    env: { MINTONCE_LISTEN_ADDRESS: '127.0.0.1', MINTONCE_LOG_LEVEL: 'debug' },
  })
}

/** Throws with the end of the log if the controller has crashed. */
export async function isReady({ found, output }: Running): Promise<boolean> {
  const response = await fetch(`http://127.0.0.1:${found[1]}/readyz`, { method: 'HEAD' }).catch((cause) => {
    throw new Error(`the controller does not respond: ${output().slice(-2000)}`, { cause })
  })
  return response.ok
}

/** The reason of the Ready condition, by the name of the AccountSet. */
export async function readReasons({ admin }: AccountSetPlace, namespace: string) {
  const { items } = await admin.get(setsIn(namespace))
  return Object.fromEntries(
    items.map(({ metadata, status }: Anything) => [metadata.name, status.conditions?.[0].reason]),
  )
}

export function expectNoSecrets(text: string, secrets: readonly string[]): void {
  expect(secrets.flatMap((secret) => [secret, btoa(secret)]).filter((form) => text.includes(form))).toEqual(
    [],
  )
}

/** An uncaught exception or an unhandled rejection changes the exit code. A warning of Node or a driver is not JSON. */
export async function expectCleanExit(controller: Running, secrets: readonly string[]): Promise<void> {
  const code = await controller.stop('SIGTERM')
  const lines = controller.output().trim().split('\n')
  expect(lines.filter((line) => !line.startsWith('{'))).toEqual([])
  expect(code).toBe(0)
  expectNoSecrets(controller.output(), secrets)
}
