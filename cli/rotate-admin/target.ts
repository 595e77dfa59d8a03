/** Reads the AccountSet and its Secrets, and logs in with whichever password the server has. */
import { isDeepStrictEqual } from 'node:util'
import { readAdminCredentials } from '../../controllers/databases/admin-secret/credentials.ts'
import { readEndpoint } from '../../controllers/databases/admin-secret/endpoint.ts'
import type { AdminPasswords, Endpoint, HostAndPort } from '../../controllers/databases/endpoint.ts'
import { tryEachPassword } from '../../controllers/databases/passwords.ts'
import type { AccountSet, ServerSpec } from '../../src/k8s/crds/account-set.ts'
import type { StoredSecret } from '../../src/k8s/objects.ts'
import type { AdminCluster } from './cluster.ts'
import { RotationError } from './error.ts'
import { type Candidate, listCandidates } from './secret.ts'
import type { OpenSession, Session } from './servers/session.ts'
import { sharesAdminUser } from './shared-user.ts'

export interface Target {
  readonly set: AccountSet
  /** The AccountSets that name the same admin Secret, including `set`. */
  readonly readers: readonly AccountSet[]
  /** The AccountSets that may have the same admin user in another Secret, which this command may be unable to read. */
  readonly neighbors: readonly AccountSet[]
  /** The connection details of the server, without passwords. */
  readonly endpoint: Endpoint
  /** Returns the current admin Secret. Rejects if it now describes another server or user. */
  readonly readSecret: () => Promise<StoredSecret>
}

const withoutPasswords = ({
  password: _first,
  otherPasswords: _others,
  passwordHint: _hint,
  ...rest
}: Endpoint) => rest

const mayShareUser = (other: ServerSpec, own: ServerSpec, { host, port, username }: Endpoint): boolean =>
  other.host !== undefined &&
  [own.host, host].includes(other.host) &&
  (other.port ?? port) === port &&
  (other.adminUser ?? username) === username

export async function findTarget(cluster: AdminCluster, namespace: string, name: string): Promise<Target> {
  const sets = await cluster.listAccountSets(namespace)
  const set = sets.find(({ metadata }) => metadata.name === name)
  if (!set) throw new RotationError(`AccountSet "${name}" does not exist in namespace ${namespace}`)
  const { server } = set.spec
  if (server.adminAuth === 'token')
    throw new RotationError(
      `AccountSet "${name}" has spec.server.adminAuth: token, so its admin Secret holds a short-lived token and no password to rotate`,
    )

  async function getSecret(secretName: string): Promise<StoredSecret> {
    const secret = await cluster.getSecret(namespace, secretName)
    if (secret) return secret
    throw new RotationError(`Secret "${secretName}" does not exist in namespace ${namespace}`)
  }
  const ca = server.tls?.caSecret ? await getSecret(server.tls.caSecret) : undefined
  const toEndpoint = (secret: StoredSecret) => withoutPasswords(readEndpoint(set, secret, ca))
  const endpoint = toEndpoint(await getSecret(server.adminSecret))

  async function readSecret(): Promise<StoredSecret> {
    const secret = await getSecret(server.adminSecret)
    if (isDeepStrictEqual(toEndpoint(secret), endpoint)) return secret
    throw new RotationError(
      `the connection details in Secret "${server.adminSecret}" have changed. Run the command again`,
    )
  }
  const readers = sets.filter(({ spec }) => spec.server.adminSecret === server.adminSecret)
  const neighbors = sets
    .filter((other) => !readers.includes(other))
    .filter((other) => sharesAdminUser(set, other) || mayShareUser(other.spec.server, server, endpoint))
  return { set, readers, neighbors, endpoint, readSecret }
}

/**
 * Logs in as the admin user. Also returns the password that the server has accepted, which shows which key belongs to
 * the admin user.
 */
export async function logIn(
  openSession: OpenSession,
  { set, endpoint, readSecret }: Target,
  host: HostAndPort,
): Promise<{ readonly session: Session; readonly accepted: Candidate }> {
  const secret = await readSecret()
  let candidates = listCandidates(set.spec.server, secret)
  const { passwordHint } = readAdminCredentials(set.spec.server, secret, endpoint.tls.cert !== undefined)
  function current(): AdminPasswords {
    const [password, ...otherPasswords] = candidates.map((candidate) => candidate.password)
    return { password, otherPasswords, passwordHint }
  }
  /** Reads the passwords again, because another run may have finished in the meantime. */
  async function refresh(): Promise<void> {
    candidates = await readSecret()
      .then((reread) => listCandidates(set.spec.server, reread))
      .catch(() => candidates)
  }
  const connect = tryEachPassword(async (attempt) => ({
    session: await openSession(attempt, host),
    accepted: candidates.find(({ password }) => password === attempt.password) as Candidate,
  }))
  return connect({ ...endpoint, passwordSource: { current, refresh } }, host)
}
