/** Prints the operator's warning about the users of a Login, such as that they differ. It does not change the exit code. */
import { OPERATOR_REASONS } from '../../controllers/logins/obstacles/obstacle.ts'
import { findCondition, type Login } from '../../src/k8s/crds/login.ts'
import { readAccounts } from './admin-secret.ts'
import type { RotateServices } from './services.ts'

/**
 * Warns now, or when a later read through the returned services shows the condition. The operator may find a recent
 * grant only when it applies the new password.
 */
export async function warnOfOperatorReports(
  services: RotateServices,
  requested: Login,
): Promise<RotateServices> {
  let hasWarned = false
  function warn(message: string | undefined): void {
    if (hasWarned || message === undefined) return
    hasWarned = true
    services.printError(`warning: ${message}`)
  }
  const get: RotateServices['logins']['get'] = async (name) => {
    const login = await services.logins.get(name)
    warn(findInCondition(login))
    return login
  }

  warn(
    requested.spec.rotation?.skipChecks
      ? await findInAccounts(services, requested)
      : findInCondition(requested),
  )
  return { ...services, logins: { ...services.logins, get } }
}

function findInCondition(login: Login): string | undefined {
  const condition = findCondition(login, 'Rotatable')
  return OPERATOR_REASONS.some((reason) => reason === condition?.reason) ? condition?.message : undefined
}

/**
 * Reads the warning from the accounts, because a Login with `skipChecks` has no Rotatable condition. Not everybody who
 * may rotate a Login can read its accounts.
 */
async function findInAccounts(services: RotateServices, login: Login): Promise<string | undefined> {
  const accounts = await readAccounts(services, login)
  return accounts.map(({ status }) => status.unequalUsers).find((message) => message !== undefined)
}
