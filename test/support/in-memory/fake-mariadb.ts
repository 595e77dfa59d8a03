import { createHash } from 'node:crypto'
import type { ExecAnswer } from '../../../cli/conversion/conversion-kube.ts'

/** A database with one platform account. */
export interface FakeEngine {
  /** `nativeHash` of the password that it accepts. */
  hash: string
  /** How often the password changed. */
  changes: number
}

/** MariaDB's `PASSWORD()`. */
export function nativeHash(password: string): string {
  const once = createHash('sha1').update(password).digest()
  return `*${createHash('sha1').update(once).digest('hex').toUpperCase()}`
}

export function setHash(engine: FakeEngine, hash: string): void {
  if (hash !== engine.hash) engine.changes += 1
  engine.hash = hash
}

/** Logs in with the first line of the input, and understands one statement. */
export function runClient(engine: FakeEngine | undefined, input: string): ExecAnswer {
  if (engine?.hash !== nativeHash(JSON.parse(input.split('\n', 1)[0] ?? ''))) {
    return { stdout: '', stderr: "ERROR 1045 (28000): Access denied for user 'root'\n", exitCode: 1 }
  }
  setHash(engine, /IDENTIFIED BY PASSWORD ''(\*[0-9A-F]{40})''/.exec(input)?.[1] ?? engine.hash)
  return { stdout: 'root@localhost\n', stderr: '', exitCode: 0 }
}

/** The primary's pod, as mariadb-operator's StatefulSet creates it. */
export const primaryPod = (release: string, uid = 'stateful-set') => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: {
    name: `${release}-0`,
    labels: {
      'app.kubernetes.io/name': 'mariadb',
      'app.kubernetes.io/instance': release,
      'k8s.mariadb.com/role': 'primary',
    },
    ownerReferences: [{ apiVersion: 'apps/v1', kind: 'StatefulSet', name: release, uid, controller: true }],
  },
  spec: { nodeName: 'node-1', containers: [{ name: 'mariadb', image: 'mariadb' }] },
})
