import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { type Daemon, startDaemon } from '../processes/daemon.ts'
import { freePorts } from '../processes/ports.ts'
import { goSource, goTools } from '../tools/go.ts'
import type { ControlPlane } from './control-plane.ts'
import { readManifests } from './crds.ts'
import { definitionsAreServed } from './established.ts'

/** External Secrets Operator in one namespace. */
export interface SecretsOperator {
  /** Everything that it has logged. */
  readonly log: () => Promise<string>
  readonly restart: () => Promise<void>
  readonly end: () => Promise<void>
}

/** The reconcilers that reach beyond the namespace. */
const OFF = [
  'enable-cluster-store-reconciler',
  'enable-cluster-external-secret-reconciler',
  'enable-cluster-push-secret-reconciler',
]

/** Installs the operator's CRDs and waits until they are served. */
export async function applySecretsOperatorCrds(
  plane: Pick<ControlPlane, 'apply' | 'kubectl'>,
): Promise<void> {
  const crds = await goSource(
    'external-secrets',
    'github.com/external-secrets/external-secrets',
    'deploy/crds',
  )
  await plane.apply(await readManifests(crds))
  await definitionsAreServed(plane)
}

/** Installs the CRDs and runs the real operator as the cluster administrator. */
export async function startSecretsOperator(
  plane: Pick<ControlPlane, 'folder' | 'kubeconfig' | 'apply' | 'kubectl'>,
  namespace: string,
  { pushesSecrets = false } = {},
): Promise<SecretsOperator> {
  const operator = join(await goTools('external-secrets'), 'external-secrets')
  await applySecretsOperatorCrds(plane)
  const logFile = join(plane.folder, 'external-secrets.log')
  const start = async (): Promise<Daemon> => {
    const [port = 0] = await freePorts(1)
    const flags = [`--namespace=${namespace}`, `--metrics-addr=127.0.0.1:${port}`, '--loglevel=debug']
    const off = OFF.map((name) => `--${name}=false`)
    const push = `--enable-push-secret-reconciler=${pushesSecrets}`
    const env = { ...process.env, KUBECONFIG: plane.kubeconfig }
    return startDaemon('external-secrets', operator, [...flags, ...off, push], logFile, env)
  }
  let daemon = await start()
  return {
    log: () => readFile(logFile, 'utf8'),
    restart: async () => {
      await daemon.end()
      daemon = await start()
    },
    end: () => daemon.end(),
  }
}
