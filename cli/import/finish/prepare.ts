/** `mintonce import prepare`: copies a kept user's current password into its Login's Secret. The password stays in memory. */

import { fill } from '../../../controllers/logins/secret/placeholders.ts'
import { LOGIN_LABEL } from '../../../controllers/logins/secret/secret.ts'
import { encodeData } from '../../../src/core/text.ts'
import { LOGIN_API_VERSION } from '../../../src/k8s/crds/login.ts'
import { createClusterWriter } from '../cluster/writer.ts'
import type { UserCredentials } from '../credentials.ts'
import { ImportError } from '../findings.ts'
import { exitCodeOf, type ImportServices } from '../services.ts'
import { describeStop } from '../verify/checklist.ts'
import { readPlan } from '../verify/folder.ts'
import { type ApplicationState, type State, type UserState, withState } from '../verify/state.ts'
import { oneLine } from '../wording.ts'
import { type FolderContext, type PostponedLogin, readPostponedLogin } from './postponed-login.ts'

/** Runs `mintonce import prepare`, and returns the exit code. */
export function runPrepare(
  { folder }: { readonly folder: string },
  services: ImportServices,
): Promise<number> {
  async function prepareAll(state: State): Promise<number> {
    const lines: string[] = []
    for (const user of state.users) {
      for (const application of user.applications.filter(({ strategy }) => strategy === 'keep'))
        lines.push(await prepare({ folder, state, services }, user, application))
    }
    const nothing = 'No application keeps its PostgreSQL user, so there is nothing to prepare.'
    services.print(lines.map(oneLine).join('\n') || nothing)
    return 0
  }
  const run = async () => withState(folder, await readPlan(folder), services, prepareAll)
  return exitCodeOf(services, run(), describeStop)
}

/**
 * Writes the user's current password into the Login's Secret, unless the Login already exists. Returns the line to
 * print.
 */
async function prepare(
  context: FolderContext,
  user: UserState,
  application: ApplicationState,
): Promise<string> {
  const { state, services } = context
  const { namespace, login } = application
  // In this order, a Login that is created meanwhile either shows here, or makes the write below fail.
  const existing = await state.reader.get('v1/secrets', login, namespace)
  if (await state.reader.get(`${LOGIN_API_VERSION}/logins`, login, namespace))
    return `The Login ${namespace}/${login} exists, and writes its own Secret.`

  const { type, templates, address } = await readPostponedLogin(context, application)
  const [password] = user.oldPasswords
  if (password === undefined)
    throw new ImportError(
      `no workload has a working password of ${user.username}. Restore the application's Secret, and run this command again`,
    )
  if (existing && existing.metadata.labels?.[LOGIN_LABEL] !== login)
    throw new ImportError(
      `the Secret ${namespace}/${login} exists, and does not belong to this import. Delete the folder and import again, which chooses another name`,
    )

  const values = renderData(state, { username: user.username, password }, { templates, address })
  const writer = createClusterWriter(services.fetch)
  const secret = { namespace, name: login }
  if (existing) {
    const metadata = { resourceVersion: existing.metadata.resourceVersion }
    await writer.patch('Secret', secret, { metadata, data: values }, existing)
  } else {
    const metadata = { ...secret, labels: { [LOGIN_LABEL]: login } }
    await writer.create('Secret', secret, { metadata, type: type || 'Opaque', data: values })
  }
  return `The Secret ${namespace}/${login} has the current password of ${user.username}.`
}

/** Returns the data of the Secret, with the keys that the Login will write and the current credentials. */
function renderData(
  state: State,
  credentials: UserCredentials,
  { templates, address }: Pick<PostponedLogin, 'templates' | 'address'>,
): Readonly<Record<string, string>> {
  // A Login percent-encodes a password, which only a URI allows. A minted one needs no encoding, but the old one may.
  const copies = state.evidence.clients
    .filter(({ username }) => username === credentials.username)
    .flatMap((client) => client.copies)
  const render = (template: string) =>
    copies.find(({ string }) => string?.template === template)?.input.value ??
    fill(template, credentials, address)
  return Object.fromEntries(
    Object.entries(templates).map(([key, template]) => [key, encodeData(render(String(template)) ?? '')]),
  )
}
