/**
 * A cluster in memory for following an import to its end. The operator's work on the database, the rendering of a
 * Login's Secret and kubectl's patches are real. The controllers' loops and the rollouts are imitated.
 */

import type { DesiredUser } from '../../../controllers/databases/desired-user.ts'
import type { Endpoint } from '../../../controllers/databases/endpoint.ts'
import { render } from '../../../controllers/logins/secret/secret.ts'
import type { Client } from '../../../src/client/client.ts'
import { listCredentials } from '../../../src/k8s/crds/account-set.ts'
import { newPassword } from '../../support/databases/server.ts'
import { eventually } from '../../support/eventually.ts'
import { fetchOver } from '../../support/in-memory/import-world.ts'
import type { Anything } from '../../support/kube.ts'
import { succeed } from '../../support/processes/command.ts'
import { program } from '../../support/tools/programs.ts'
import { createSecret, type Kit } from '../account-sets/kit.ts'

export type Cluster = ReturnType<typeof createCluster>

const mergePatch = (target: Anything, patch: Anything): Anything =>
  typeof patch !== 'object' || Array.isArray(patch)
    ? patch
    : {
        ...target,
        ...Object.fromEntries(
          Object.entries(patch).map(([key, value]) => [key, mergePatch(target?.[key], value)]),
        ),
      }

const API_VERSIONS: Record<string, string> = { CronJob: 'batch/v1', Job: 'batch/v1', Pod: 'v1' }

export const templateOf = ({ spec }: Anything): Anything => (spec.jobTemplate?.spec ?? spec).template

/** `admin` has the credentials of the admin Secret. */
export function createCluster(kit: Kit, admin: Partial<Endpoint>, initial: readonly object[]) {
  const objects: Anything[] = structuredClone([...initial])
  /** The methods and paths of the commands' writes, and their revocations. */
  const writes: string[] = []
  const find = (kind: string, namespace: string, name: string): Anything =>
    objects.find(
      (each) =>
        each.kind.toLowerCase() === kind.toLowerCase() &&
        each.metadata.namespace === namespace &&
        each.metadata.name === name,
    )

  function put(object: Anything): void {
    const old = find(object.kind, object.metadata.namespace, object.metadata.name)
    const metadata = { ...old?.metadata, ...object.metadata, generation: (old?.metadata.generation ?? 0) + 1 }
    objects.splice(old ? objects.indexOf(old) : objects.length, 1, {
      status: old?.status,
      ...object,
      metadata,
    })
  }
  const controllers = createControllers(kit, admin, { objects, find, put })

  async function fetch(request: Request): Promise<Response> {
    if (request.method === 'GET') return fetchOver(objects)(request)
    const { pathname } = new URL(request.url)
    writes.push(`${request.method} ${pathname}`)
    const [, namespace = '', plural, name] = /namespaces\/([^/]+)\/([^/]+)(?:\/(.+))?$/.exec(pathname) ?? []
    const kind = plural === 'logins' ? 'Login' : 'Secret'
    const body: Anything = await request.json()
    put(name ? mergePatch(find(kind, namespace, name), body) : { kind, ...body })
    await controllers.reconcile()
    return Response.json({})
  }

  const mintonce = {
    get: async () => ({ ok: true, value: { spec: {}, status: {} } }),
    async revoke({ name }: { name: string }) {
      writes.push(`revoke ${name}`)
      controllers.secretOf(name).revoke()
      await controllers.reconcile()
      return { ok: true }
    },
  } as unknown as Pick<Client, 'get' | 'revoke'>

  /** Replaces the workload's pods with ones from its template. */
  function rollOut(workload: Anything): void {
    const { namespace, name } = workload.metadata
    const isOwn = ({ kind, metadata }: Anything) =>
      kind === 'Pod' &&
      metadata.namespace === namespace &&
      [name, `${name}-6d5f8c7b9d`].includes(metadata.ownerReferences?.[0]?.name)
    for (const pod of objects.filter(isOwn)) pod.spec = templateOf(workload).spec
  }

  /** `resource` is KIND/NAME. */
  async function patch(namespace: string, resource: string, file: string): Promise<void> {
    const [kind = '', name = ''] = resource.split('/')
    const old = find(kind, namespace, name)
    const stdin = JSON.stringify({ apiVersion: API_VERSIONS[old.kind] ?? 'apps/v1', ...old })
    const args = [
      'patch',
      '--local',
      '--filename=-',
      `--patch-file=${file}`,
      '--output=json',
      '--kubeconfig=/dev/null',
    ]
    const patched = JSON.parse(await succeed(await program('kubectl'), args, { stdin }))
    objects[objects.indexOf(old)] = patched
    const { paused, updateStrategy } = patched.spec
    if (!paused && updateStrategy?.type !== 'OnDelete' && !updateStrategy?.rollingUpdate?.partition)
      rollOut(patched)
  }

  return {
    objects,
    writes,
    find,
    put,
    fetch,
    mintonce,
    patch,
    rollOut,
    reconcile: controllers.reconcile,
    rotate: controllers.rotate,
  }
}

interface Store {
  readonly objects: readonly Anything[]
  readonly find: (kind: string, namespace: string, name: string) => Anything
  readonly put: (object: object) => void
}

const ready = (object: Anything, isReady = true, message = '') => [
  {
    type: 'Ready',
    status: isReady ? 'True' : 'False',
    message,
    observedGeneration: object.metadata.generation,
  },
  ...(isReady ? [] : [{ type: 'Stalled', status: 'True' }]),
]

function createControllers(kit: Kit, admin: Partial<Endpoint>, { objects, find, put }: Store) {
  const secrets = new Map<string, ReturnType<typeof createSecret>>()
  const secretOf = (credential: string) =>
    secrets.get(credential) ??
    (secrets.set(credential, createSecret()).get(credential) as ReturnType<typeof createSecret>)
  const ofKind = (kind: string) => objects.filter((each) => each.kind === kind)
  const accountsOf = (set: Anything) =>
    (set.spec.accounts ?? []).flatMap((entry: Anything) => listCredentials(set.metadata.name, entry))

  function toDesiredUsers(set: Anything): readonly DesiredUser[] {
    return (set.spec.accounts ?? []).flatMap((entry: Anything) => {
      const { name, username: _, users, deliverTo, dualPassword, ...privileges } = entry
      return [...Map.groupBy(listCredentials(set.metadata.name, entry), ({ username }) => username)].map(
        ([username, own]) => {
          const accounts = own.map(({ credential }) => ({ credential, ...secretOf(credential).read() }))
          const state = dualPassword ? { password: { is: 'dual', accounts }, secretVersion: '' } : accounts[0]
          return { username, ...privileges, ...state, countsSessions: false, reread: async () => state }
        },
      )
    })
  }

  async function converge(set: Anything): Promise<void> {
    const { engine, adminSecret, host, port, tls, clientHost, replicas, ...fields } = set.spec.server
    const operator = kit.open({ ...admin, ...fields })
    let results: Anything[] = []
    await eventually('no user is pending', async () => {
      const answer = await operator.converge(
        `${set.metadata.namespace}/${set.metadata.name}`,
        toDesiredUsers(set),
      )
      if ('problem' in answer) throw new Error(answer.problem.message)
      results = [...answer.results]
      return results.every(({ state }) => state !== 'Pending')
    })
    await operator.close()
    const users = accountsOf(set).map(({ credential, username }: Anything) => {
      const { accounts, ...result } = results.find((each) => each.username === username)
      return { credential, ...result, ...accounts?.get(credential) }
    })
    const failed = users.find(({ state }: Anything) => state !== 'Applied')
    set.status = {
      observedGeneration: set.metadata.generation,
      users,
      conditions: ready(set, !failed, failed?.message),
    }
  }

  /** Mints the idle account, writes the Secret, and revokes the account that was active. */
  async function rotate(login: Anything): Promise<void> {
    const { namespace, names } = login.spec.credentials
    const set = ofKind('AccountSet').find((each) => names[0].startsWith(`${each.metadata.name}.`))
    const previous = login.status?.active?.name
    const name = names.find((each: string) => each !== previous) ?? previous
    const credentials = {
      username: accountsOf(set).find(({ credential }: Anything) => credential === name).username,
      password: newPassword(),
    }
    secretOf(name).mint(await kit.verifierOf(credentials.password))
    await converge(set)
    if (set.status.conditions[0].status !== 'True') return

    const delivery = {
      namespace,
      name,
      id: 'id',
      revision: 1,
      at: '',
      request: '',
      isRolling: false,
      retiring: [],
    }
    const current = find('Secret', login.metadata.namespace, login.metadata.name)
    put(render(login, current, credentials, delivery))
    if (previous && previous !== name) secretOf(previous).revoke()
    await converge(set)
    login.status = { active: { name }, observedRequest: String(login.spec.rotation?.request ?? '') }
    login.status.conditions = ready(login)
  }

  async function reconcile(): Promise<void> {
    for (const set of ofKind('AccountSet')) await converge(set)
    for (const login of ofKind('Login')) {
      const request = String(login.spec.rotation?.request ?? '')
      if (!login.status || (request !== '' && request !== login.status.observedRequest)) await rotate(login)
      else login.status.conditions = ready(login)
    }
  }
  return { secretOf, reconcile, rotate }
}
