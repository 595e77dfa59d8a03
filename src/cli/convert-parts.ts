import type { Config } from '../config/config.ts'
import type { Wait } from '../conversion/rotate/rotator.ts'
import type { Deps } from '../core/deps.ts'
import type { ConversionKube } from '../k8s/conversion-kube.ts'
import type { Kube } from '../k8s/kube.ts'
import type { ExecWay } from '../k8s/node-exec.ts'
import type { ConvertOutput } from './convert-output.ts'

/** The dependencies of the hook and the job. */
export interface ConvertParts {
  readonly config: Pick<Config, 'webhookHosts' | 'kubeTimeoutMs'>
  readonly kube: Kube
  readonly conversionKube: ConversionKube
  readonly deps: Deps
  /** How commands in pods are run. */
  readonly execWay: ExecWay
  readonly wait: Wait
  /** Reads all documents of a YAML or JSON file. Its errors are safe to show. */
  readonly readDocuments: (file: string) => Promise<readonly unknown[]>
  /** Aborts on SIGINT or SIGTERM. Running work finishes, and no new work starts. */
  readonly signal: AbortSignal
  readonly output: ConvertOutput
}
