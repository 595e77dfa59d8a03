/**
 * `--leaked` on MySQL and MariaDB: the operator keeps a revoked user locked until it has reached every replica that
 * might be writable. Until then, the application gets no new password.
 */
import { CallError } from '../../controllers/k8s/call-error.ts'
import { fullName, type Login } from '../../src/k8s/crds/login.ts'
import type { RotateServices } from './services.ts'

/**
 * Warns if the operator cannot reach a MySQL or MariaDB replica of the Login's accounts. Prints nothing if the
 * AccountSets cannot be read, because `--leaked` does not require that permission.
 */
export async function warnOfLockout({ logins, printError }: RotateServices, login: Login): Promise<void> {
  const { namespace = login.metadata.namespace } = login.spec.credentials
  const sets = await logins
    .findAccountSetsOf(namespace, login.spec.credentials.names)
    .catch((error: unknown) => {
      if (error instanceof CallError) return []
      throw error
    })
  for (const set of sets) {
    const outage = set.spec.server.engine !== 'postgresql' && set.status?.replicas?.unreachable
    if (!outage) continue
    printError(
      `warning: the operator cannot reach a replica. If that replica was not read_only when the operator last saw it, as with a former primary, the application stays locked out after this revocation. To restore the application, shut the replica down and remove it from spec.server.replicas: kubectl edit accountset ${set.metadata.name} -n ${namespace}`,
    )
    printError(`warning: AccountSet ${fullName(set.metadata)} reports: ${outage}`)
  }
}

/** Services that hold back their output, in order, until `first` has been printed. The work itself does not wait. */
export function printingAfter(first: Promise<void>, services: RotateServices): RotateServices {
  const after = (say: (text: string) => void) => (text: string) => {
    const sayIt = () => say(text)
    void first.then(sayIt, sayIt)
  }
  return { ...services, print: after(services.print), printError: after(services.printError) }
}
