/** The Login of a kept PostgreSQL user. It exists only in the folder until `finish`, because creating it replaces the password. */
import type { Json } from '../../../src/core/json.ts'
import { addressTemplates } from '../../../src/core/server-address.ts'
import { read } from '../../../src/core/shape.ts'
import { LOGIN_API_VERSION } from '../../../src/k8s/crds/login.ts'
import { LAST_APPLIED } from '../../../src/k8s/objects.ts'
import { LOGIN_SPEC } from '../../shared/k8s/generated/login-shapes.ts'
import { dataOf } from '../../shared/k8s/pod-variables.ts'
import { createClusterWriter } from '../cluster/writer.ts'
import { containsPassword } from '../evidence/escapes.ts'
import { ImportError } from '../findings.ts'
import type { ImportServices } from '../services.ts'
import { readLoginManifest } from '../verify/folder.ts'
import type { ApplicationState, State } from '../verify/state.ts'
import { listOf } from '../wording.ts'
import { requireSameCluster } from './same-cluster.ts'

export interface FolderContext {
  readonly folder: string
  readonly state: State
  readonly services: ImportServices
}

export interface PostponedLogin {
  /** The type of its Secret. Empty for the default. */
  readonly type: string
  /** By key, what it will write into its Secret. */
  readonly templates: Json
  /** The address of its account. */
  readonly address: string | undefined
}

/**
 * Reads what the postponed Login will write into its Secret. Throws if an edit has separated the Login from the kept
 * user, or from the Secret that the patches name.
 */
export async function readPostponedLogin(
  { folder, state: { set }, services }: FolderContext,
  application: ApplicationState,
): Promise<PostponedLogin> {
  const { namespace, login, entry, accounts } = application
  const [account] = accounts
  const answer =
    account && (await services.mintonce.get({ namespace: set.metadata.namespace, name: account.credential }))
  if (!account || !answer?.ok) {
    const why = answer?.ok === false ? answer.failure.message : 'the AccountSet has no such entry'
    throw new ImportError(
      `the Credential for ${entry} cannot be read: ${why}. Apply the folder, and wait until the AccountSet is ready`,
    )
  }

  await requireSameCluster(services, answer.value.metadata)

  const { credentials, secret } = read(LOGIN_SPEC, (await readLoginManifest(folder, application)).spec)
  if (secret.name && secret.name !== login)
    throw new ImportError(
      `the Login ${namespace}/${login} names another Secret than the patches do: remove its spec.secret.name`,
    )
  const source = `${set.metadata.namespace}/${account.credential}`
  if (`${credentials.namespace || namespace}/${credentials.names.join()}` !== source)
    throw new ImportError(
      `the Login ${namespace}/${login} must deliver only ${source}: correct its spec.credentials`,
    )
  const { address } = answer.value.spec
  const templates = {
    ...addressTemplates(address),
    ...secret.data,
    username: '{username}',
    password: '{password}',
  }
  return { type: secret.type, templates, address }
}

/** Throws unless the first rotation would replace every copy of the password in the Login's Secret. */
export async function requireSafeToCreate(
  context: FolderContext,
  application: ApplicationState,
): Promise<void> {
  const { namespace, login, credentials } = application
  const { templates } = await readPostponedLogin(context, application)
  const secret = await context.state.reader.get('v1/secrets', login, namespace)
  const password = credentials?.password
  const unmanaged = Object.entries(dataOf('Secret', secret)).flatMap(([key, value]) =>
    password !== undefined && !(key in templates) && containsPassword(value, password) ? key : [],
  )
  if (unmanaged.length > 0)
    throw new ImportError(
      `nothing was changed, because the Secret ${namespace}/${login} would keep the old password in ${listOf(unmanaged)}. Add each such key to spec.secret.data of its Login, or remove it from the Secret`,
    )
}

/** Creates the Login as `kubectl apply` would, so that later edits of the folder can also remove fields. */
export async function createPostponedLogin(
  { folder, state, services }: FolderContext,
  application: ApplicationState,
): Promise<void> {
  const { namespace, login: name } = application
  const manifest = await readLoginManifest(folder, application)
  const metadata = read(Object, manifest.metadata)
  const annotations = { ...read(Object, metadata.annotations), [LAST_APPLIED]: JSON.stringify(manifest) }
  try {
    const login = { ...manifest, metadata: { ...metadata, annotations } }
    await createClusterWriter(services.fetch).create('Login', { namespace, name }, login)
  } catch (error) {
    // Another run may have created it at the same moment.
    if (!(await state.reader.get(`${LOGIN_API_VERSION}/logins`, name, namespace))) throw error
  }
}
