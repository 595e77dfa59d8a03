/**
 * Creates the sandbox, which stands in for a cluster in the local servers, `mintonce demo` and tests. It opens no port:
 * callers get `Fetch` functions. `server.ts` handles their requests, and `store.ts` holds the objects.
 */
import type { Deps, Fetch } from '../../src/core/deps.ts'
import { ANONYMOUS, API_AUDIENCES, type TokenUser, type User } from './access.ts'
import { type KubeObject, RESOURCE_TYPES, type RequestPath } from './objects.ts'
import { respond, type Server } from './server.ts'
import { createStore, type Store } from './store.ts'
import { collectGarbage, create } from './write.ts'

/**
 * An in-memory version of the part of the Kubernetes API that mintonce uses. Its errors have the same codes and reasons
 * as those of kube-apiserver, but not always the same messages. It has no schemas: unknown fields outside `metadata`
 * are stored.
 */
export interface Sandbox {
  /** Calls as this user, subject to RBAC. */
  readonly fetchAs: (user: User) => Fetch
  /** Calls as a cluster administrator (group `system:masters`). */
  readonly admin: Fetch
  /** Authenticates by bearer token. An unknown token gets 401, and a request without one is anonymous. */
  readonly fetch: Fetch
  readonly addToken: (token: string, user: TokenUser) => void
  /** Creates an object with its `status`, in place of any with the same name. Throws if it is rejected. */
  readonly load: (manifest: object) => void
  /** Removes the object with this kind and name, without finalizers or garbage collection. */
  readonly unload: (manifest: object) => void
  /** Runs the garbage collector. A delete also runs it. */
  readonly collect: () => void
  /** Expires all `continue` tokens. Requests that use them get 410. */
  readonly expireContinueTokens: () => void
  /** Sets whether the ApplicationDefinition CRD keeps `spec.credentials`, as with the shipped patch. */
  readonly setDefinitionPatched: (patched: boolean) => void
}

interface SandboxOptions extends Pick<Deps, 'now' | 'randomBytes'> {
  /** The initial objects. They are created in this order, including their `status`. */
  readonly manifests: readonly object[]
}

export const CLUSTER_ADMIN: User = { username: 'kubernetes-admin', groups: ['system:masters'] }

/**
 * Creates a sandbox with the namespaces `default` and `kube-system` and the given objects. Throws if a manifest is
 * rejected.
 */
export function createSandbox(options: SandboxOptions): Sandbox {
  const store = createStore(options)
  const server: Server = { store, snapshots: new Map(), tokens: new Map(), isDefinitionPatched: true }
  for (const name of ['default', 'kube-system']) load(store, { kind: 'Namespace', metadata: { name } })
  for (const manifest of options.manifests) load(store, copyOf(manifest))

  const fetchAs =
    (user: User): Fetch =>
    (request) =>
      respond(server, authenticated(user), request)
  return {
    fetchAs,
    admin: fetchAs(CLUSTER_ADMIN),
    fetch: (request) => respond(server, bearerOf(server, request), request),
    addToken: (token, user) => void server.tokens.set(token, user),
    load: (manifest) => {
      const object = copyOf(manifest)
      unload(store, object)
      load(store, object)
    },
    unload: (manifest) => unload(store, copyOf(manifest)),
    collect: () => collectGarbage(store),
    expireContinueTokens: () => server.snapshots.clear(),
    setDefinitionPatched: (patched) => {
      server.isDefinitionPatched = patched
    },
  }
}

/** Adds the group `system:authenticated`, as every Kubernetes authenticator does. */
const authenticated = ({ username, groups }: User): User => ({
  username,
  groups: [...new Set(groups).add('system:authenticated')],
})

function bearerOf({ tokens }: Server, { headers }: Request): User | undefined {
  const header = headers.get('authorization')
  if (header === null) return ANONYMOUS
  const user = tokens.get(/^Bearer (\S+)$/i.exec(header)?.[1] ?? '')
  return user?.audiences.some((audience) => API_AUDIENCES.includes(audience))
    ? authenticated(user)
    : undefined
}

/** Returns a deep copy of a manifest, because the store keeps references to what it is given. */
const copyOf = (manifest: object): KubeObject => JSON.parse(JSON.stringify(manifest))

function pathOf({ kind, metadata }: KubeObject): RequestPath {
  const type = RESOURCE_TYPES.find((each) => each.kind === kind)
  if (type === undefined) throw new TypeError(`the sandbox stores no ${kind}`)
  return { type, namespace: metadata.namespace ?? '', name: metadata.name }
}

function load(store: Store, manifest: KubeObject): void {
  const path = pathOf(manifest)
  const created = create(store, path, manifest)
  if (manifest.status) store.put(path.type, { ...created, status: manifest.status })
}

function unload(store: Store, manifest: KubeObject): void {
  const { type, namespace, name } = pathOf(manifest)
  const stored = store.find(type, namespace, name)
  if (stored) store.remove(type, stored)
}
