/**
 * Guards a Login whose Secret is the admin Secret of an AccountSet. A rotation replaces the password that the operator
 * connects with. Unless something else applies it to the database, the old password keeps working and the operator is
 * locked out.
 */

import { CallError } from '../../controllers/k8s/call-error.ts'
import { type LoginAccount, toAccount } from '../../controllers/logins/accounts.ts'
import { appliesAdminPassword, hasReportingEngine } from '../../controllers/logins/admin-secret.ts'
import { within } from '../../controllers/logins/reconcile/services.ts'
import type { Credential } from '../../src/client/client.ts'
import { accountNames, fullName, type Login, secretOf } from '../../src/k8s/crds/login.ts'
import type { RotateServices } from './services.ts'

const PROCEDURE = '"If a Login delivers the admin Secret" in docs/operations/leaked-passwords.md'

/**
 * Checks whether the Login delivers an admin Secret. Returns false, after printing the reason, if the Login must not be
 * rotated.
 */
export async function checkAdminSecret(services: RotateServices, login: Login): Promise<boolean> {
  const { logins, printError } = services
  const secret = secretOf(login)
  const accountSets = await logins.findAccountSetsUsing(secret).catch((error: unknown) => {
    if (error instanceof CallError) return error
    throw error
  })
  if (accountSets instanceof CallError) return checkWithoutAccountSets(services, login, accountSets)
  if (accountSets.length === 0) return true

  const role = `Secret ${fullName(secret)} is the admin Secret of AccountSet ${accountSets.join(', ')}`
  if (appliesAdminPassword(await readLoginAccounts(services, login), secret, accountSets)) {
    printError(`warning: ${role}. After a leak, also follow ${PROCEDURE}`)
    return true
  }
  printError(
    `nothing was changed: ${role}, and nothing is known to apply a new password to the database. The old password would keep working, and the operator would be locked out`,
  )
  printError(
    `follow ${PROCEDURE}. If the server sets the password from this Secret at every start, add --force instead`,
  )
  return false
}

/**
 * Decides whether to rotate when the AccountSets cannot be listed. Rotating a Login does not require that permission,
 * so a denied list causes at most a warning.
 */
async function checkWithoutAccountSets(
  services: RotateServices,
  login: Login,
  error: CallError,
): Promise<boolean> {
  const accounts = await readLoginAccounts(services, login)
  if (accounts.some(hasReportingEngine)) return true
  const doubt = `cannot check whether Secret ${fullName(secretOf(login))} is an AccountSet's admin Secret`
  if (error.status !== 403) {
    services.printError(`nothing was changed: ${doubt}: ${error.message}. Try again, or add --force`)
    return false
  }
  // The owner of an application often cannot read its accounts either, and has no use for this warning.
  if (accounts.length > 0)
    services.printError(
      `warning: ${doubt} without permission to list accountsets. If it is, follow ${PROCEDURE}`,
    )
  return true
}

const readLoginAccounts = async (services: RotateServices, login: Login): Promise<readonly LoginAccount[]> =>
  (await readAccounts(services, login)).map((credential) => toAccount(credential, login, 'annotation'))

/** Reads the accounts in the spec of a Login. Omits those that cannot be read. */
export async function readAccounts(
  { mintonce }: RotateServices,
  login: Login,
): Promise<readonly Credential[]> {
  const answers = await Promise.all(
    accountNames(login).map((name) => within((signal) => mintonce.get(name, { signal }))),
  )
  return answers.flatMap((answer) => (answer.ok ? [answer.value] : []))
}
