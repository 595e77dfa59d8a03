/** The steps of `mintonce rotate`: read the Login, revoke its accounts after a leak, request a rotation, and follow it. */

import { CallError } from '../../controllers/k8s/call-error.ts'
import { IMPORT_FIELD_MANAGER } from '../../src/core/imported.ts'
import { at } from '../../src/core/json.ts'
import { fullName, type Login, type Name } from '../../src/k8s/crds/login.ts'
import { checkAdminSecret } from './admin-secret.ts'
import { follow } from './follow.ts'
import { printingAfter, warnOfLockout } from './lockout.ts'
import { FIELD_MANAGER, type StoredLogin } from './login-api.ts'
import { warnOfOperatorReports } from './operator-reports.ts'
import { type Revokes, revokeAccounts } from './revokes.ts'
import { findClusterProblem } from './same-cluster.ts'
import { EXIT, type RotateServices } from './services.ts'

export interface RotateOptions {
  readonly isLeaked: boolean
  /** Skips the check for an admin Secret. */
  readonly force: boolean
  /** Recorded with the revocations of `--leaked`. */
  readonly reason?: string | undefined
  /** How long to follow the rotation. Set for `--wait` and for `--leaked`. */
  readonly timeoutMs: number | undefined
}

const NO_REVOKES: Revokes = { stored: [], failed: [] }

/** Runs `mintonce rotate` for one Login, and returns the exit code. */
export async function rotate(services: RotateServices, name: Name, options: RotateOptions): Promise<number> {
  const login = await readLogin(services, name, options)
  if (!login) return EXIT.failed
  if (!options.force && !(await checkAdminSecret(services, login))) return EXIT.failed
  const problem = await findClusterProblem(services, login, options.isLeaked)
  if (problem) {
    services.printError(`${problem}. Nothing was revoked or rotated`)
    return EXIT.failed
  }
  if (!options.isLeaked) return rotateLogin(services, login, options)

  const warned = warnOfLockout(services, login)
  const [code] = await Promise.all([rotateLogin(printingAfter(warned, services), login, options), warned])
  return code
}

async function rotateLogin(
  services: RotateServices,
  login: StoredLogin,
  options: RotateOptions,
): Promise<number> {
  const { isLeaked, timeoutMs } = options
  // Revoke first: after a revocation, the Login controller does not deliver a password until the request changes.
  const { stored, failed } = isLeaked ? await revokeAccounts(services, login, options.reason) : NO_REVOKES
  // Request the rotation without waiting for the engine, so that the application gets a new password even if this
  // command is interrupted.
  const needsRotation = !isLeaked || stored.length > 0
  const requested = needsRotation ? await requestRotation(services, login, options) : undefined

  if (failed.length > 0) {
    const passwords = `the passwords of ${failed.map(fullName).join(' and ')} may still work`
    const isExplained = await services.explainMissingApi?.()
    services.printError(
      isExplained
        ? `nothing was revoked or rotated, so ${passwords}`
        : `${passwords}. Run this command again, or follow "During an outage" in docs/operations/leaked-passwords.md`,
    )
    return EXIT.failed
  }
  if (!needsRotation) services.printError('nothing was revoked, because no account belongs to the Login')
  if (!requested) return EXIT.failed
  const watchful = await warnOfOperatorReports(services, requested)
  return timeoutMs === undefined ? EXIT.done : follow(watchful, requested, stored, timeoutMs)
}

async function readLogin({ logins, printError }: RotateServices, name: Name, { isLeaked }: RotateOptions) {
  try {
    return await logins.get(name)
  } catch (error) {
    if (!(error instanceof CallError)) throw error
    printError(`${error.message}. ${advise(error, 'get')}`)
    if (isLeaked)
      printError(
        'nothing was revoked. See docs/operations/leaked-passwords.md for other ways to revoke a password',
      )
    return undefined
  }
}

async function requestRotation(
  { logins, newRequest, print, printError }: RotateServices,
  login: StoredLogin,
  { isLeaked }: RotateOptions,
): Promise<Login | undefined> {
  const { namespace, name } = login.metadata
  try {
    const requested = await logins.setRequest(login.metadata, newRequest())
    print(`asked Login ${namespace}/${name} for a rotation`)
    const applier = findApplier(login)
    const risk = isLeaked
      ? 'before the delivery starts, the application stays locked out. If it does so after the delivery, the Login rotates once more'
      : 'after the delivery, the Login rotates once more'
    if (applier)
      printError(
        `warning: ${applier} has set spec.rotation.request. If it sets the old value again ${risk}. To avoid that, remove the field from your manifest`,
      )
    return requested
  } catch (error) {
    if (!(error instanceof CallError)) throw error
    printError(`${error.message}. ${advise(error, 'patch')}`)
    if (isLeaked)
      printError(
        `the application has no password until somebody runs: mintonce rotate ${name} -n ${namespace}`,
      )
    return undefined
  }
}

function advise({ status }: CallError, verb: string): string {
  if (status === 404) return 'Check the name and -n: "kubectl get logins -A" lists all Logins'
  if (status === 403)
    return `You need permission to ${verb} logins in that namespace, which the "edit" role grants`
  return 'Check that kubectl works with this cluster, and try again'
}

/** The field managers that change a field once, and have no manifest that could bring the old value back. */
const MANUAL_FIELD_MANAGERS = [FIELD_MANAGER, IMPORT_FIELD_MANAGER, 'kubectl-patch', 'kubectl-edit']

/** The tool, such as Flux or Helm, whose manifest has `spec.rotation.request`. */
function findApplier({ metadata }: StoredLogin): string | undefined {
  const ownsRequest = (fields: unknown) => at(fields, 'f:spec', 'f:rotation', 'f:request') !== undefined
  const owners = (metadata.managedFields ?? []).filter(({ fieldsV1 }) => ownsRequest(fieldsV1))
  return owners.map(({ manager }) => manager).find((manager) => !MANUAL_FIELD_MANAGERS.includes(manager))
}
