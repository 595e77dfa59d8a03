/** `mintonce import prepare`: copies a kept user's current password into its Login's Secret. The password stays in memory. */
import { addressTemplates } from '../../core/server-address.ts'
import { encodeData } from '../../core/text.ts'
import { read } from '../../engines/shape.ts'
import { fill } from '../../logins/secret/placeholders.ts'
import { LOGIN_LABEL } from '../../logins/secret/secret.ts'
import { createClusterWriter } from '../cluster/writer.ts'
import type { UserCredentials } from '../credentials.ts'
import { ImportError } from '../findings.ts'
import { exitCodeOf, type ImportServices } from '../services.ts'
import { readLoginManifest, readRecord } from '../verify/folder.ts'
import { type ApplicationState, type State, type UserState, withState } from '../verify/state.ts'
import { oneLine } from '../wording.ts'

const LOGIN = { spec: { secret: { name: String, type: String, data: Object } } }

/** Returns the exit code. */
export function runPrepare(
  { folder }: { readonly folder: string },
  services: ImportServices,
): Promise<number> {
  async function prepareAll(state: State): Promise<number> {
    const lines: string[] = []
    for (const user of state.users) {
      for (const application of user.applications.filter(({ strategy }) => strategy === 'keep'))
        lines.push(await prepare({ folder, state, user, application }, services))
    }
    const nothing = 'No application keeps its PostgreSQL user, so there is nothing to prepare.'
    services.print(lines.map(oneLine).join('\n') || nothing)
    return 0
  }
  const run = async () => withState(folder, await readRecord(folder), services, prepareAll)
  return exitCodeOf(services, run(), ({ message }) => message)
}

interface Task {
  readonly folder: string
  readonly state: State
  readonly user: UserState
  readonly application: ApplicationState
}

/** Returns the line to print. */
async function prepare(task: Task, services: ImportServices): Promise<string> {
  const { folder, state, user, application } = task
  const { namespace, login, loginObject } = application
  if (loginObject) return `The Login ${namespace}/${login} exists, and writes its own Secret.`

  const { name, type, data } = read(LOGIN, await readLoginManifest(folder, application)).spec.secret
  if (name && name !== login)
    throw new ImportError(
      `the Login ${namespace}/${login} names another Secret than the patches do: remove its spec.secret.name`,
    )
  const [password] = user.oldPasswords
  if (password === undefined)
    throw new ImportError(
      `no workload has a working password of ${user.username}. Restore the application's Secret, and run this command again`,
    )
  const existing = await state.reader.get('v1/secrets', login, namespace)
  if (existing && existing.metadata.labels?.[LOGIN_LABEL] !== login)
    throw new ImportError(
      `the Secret ${namespace}/${login} exists, and does not belong to this import. Delete the folder and import again, which chooses another name`,
    )

  const values = await renderData(task, { username: user.username, password }, data, services)
  const writer = createClusterWriter(services.fetch)
  const secret = { namespace, name: login }
  if (existing)
    await writer.patch('Secret', secret, {
      metadata: { resourceVersion: existing.metadata.resourceVersion },
      data: values,
    })
  else
    await writer.create('Secret', secret, {
      metadata: { ...secret, labels: { [LOGIN_LABEL]: login } },
      type: type || 'Opaque',
      data: values,
    })
  return `The Secret ${namespace}/${login} has the current password of ${user.username}.`
}

/** The keys that the Login will write. */
async function renderData(
  { state, user, application }: Task,
  credentials: UserCredentials,
  data: Readonly<Record<string, unknown>>,
  { mintonce }: ImportServices,
): Promise<Readonly<Record<string, string>>> {
  const [account] = application.accounts
  const answer =
    account && (await mintonce.get({ namespace: state.set.metadata.namespace, name: account.credential }))
  if (!answer?.ok) {
    const why = answer ? answer.failure.message : 'the AccountSet has no such entry'
    throw new ImportError(
      `the Credential for ${application.entry} cannot be read: ${why}. Apply the folder, and wait until the AccountSet is ready`,
    )
  }
  const { address } = answer.value.spec
  // A Login percent-encodes a password, which only a URI allows. A minted one needs no encoding, but the old one may.
  const copies = state.evidence.clients
    .filter(({ username }) => username === user.username)
    .flatMap((client) => client.copies)
  const render = (template: string) =>
    copies.find(({ string }) => string?.template === template)?.input.value ??
    fill(template, credentials, address)
  const templates = { ...addressTemplates(address), ...data, username: '{username}', password: '{password}' }
  return Object.fromEntries(
    Object.entries(templates).map(([key, template]) => [key, encodeData(render(String(template)) ?? '')]),
  )
}
