/** The helper's calls to the Kubernetes API. Every failure becomes a `CallError`, whose message is safe to show. */
import {
  ApiException,
  CoreV1Api,
  CustomObjectsApi,
  createConfiguration,
  PatchStrategy,
  ResponseContext,
  ServerConfiguration,
  setHeaderOptions,
  type V1ListMeta,
  type V1Secret,
  wrapHttpLibrary,
} from '@kubernetes/client-node'
import type { Fetch } from '../core/deps.ts'
import { codeOf } from '../core/error-code.ts'
import { type Json, parseJson, textAt } from '../core/json.ts'
import { ok } from '../core/result.ts'
import { timeLimit } from '../core/time-limit.ts'
import { toEventObject } from '../k8s/event.ts'
import { listAll, type PageOptions } from '../k8s/list-all.ts'
import type { KubeEvent } from '../k8s/objects.ts'
import { redactedReason } from '../k8s/redact.ts'
import { KUBE_ORIGIN } from '../k8s/send.ts'
import { VERSION } from '../version.ts'
import { GROUP, LOGINS, type Login, type LoginStatus, type Name } from './login.ts'
import { PASSWORD_MANAGER } from './old-pods.ts'
import { type Consumer, toReaders } from './readers.ts'

export const USER_AGENT = `mintonce-logins/${VERSION}`
const TIMEOUT_MS = 30_000
const PAGE_SIZE = 100
const MANAGER = 'mintonce-logins'

export class CallError extends Error {
  /** The HTTP status, if there was a response. */
  readonly status: number | undefined

  constructor(message: string, status?: number) {
    super(message)
    this.status = status
  }
}

/** The library's exceptions quote the response, and a parser's may too. Of any other error, only the name is shown. */
export const describeError = (error: unknown): string =>
  error instanceof CallError
    ? error.message
    : (codeOf(error) ?? (error instanceof Error ? error.name : 'Error'))

/** `secrets` are the objects that a refusal could quote. */
async function call<T>(what: string, work: Promise<T>, secrets?: readonly V1Secret[]): Promise<T> {
  try {
    return await work
  } catch (error) {
    if (!(error instanceof ApiException)) throw new CallError(`could not ${what}: ${describeError(error)}`)
    const status = typeof error.body === 'string' ? parseJson(error.body) : error.body
    const why = secrets ? redactedReason(status, secrets) : textAt(status, 'message')
    throw new CallError(`could not ${what} (${error.code})${why ? `: ${why}` : ''}`, error.code)
  }
}

/** For `catch`: turns a failure with this HTTP status into undefined. */
export const unless = (status: number) => (error: unknown) => {
  if (error instanceof CallError && error.status === status) return undefined
  throw error
}

/** By itself, the library opens a TLS connection for each call. `fetch` keeps them open. */
const configure = (fetch: Fetch) =>
  createConfiguration({
    baseServer: new ServerConfiguration(KUBE_ORIGIN, {}),
    httpApi: wrapHttpLibrary({
      async send(request) {
        const { signal, release } = timeLimit(TIMEOUT_MS)
        const headers = { ...request.getHeaders(), 'User-Agent': USER_AGENT }
        const body = (request.getBody() as string | undefined) ?? null
        try {
          const response = await fetch(
            new Request(request.getUrl(), { method: request.getHttpMethod(), headers, body, signal }),
          )
          const text = await response.text()
          const content = {
            text: async () => text,
            binary: async () => Buffer.from(text),
            stream: () => null,
          }
          return new ResponseContext(response.status, Object.fromEntries(response.headers), content)
        } finally {
          release()
        }
      },
    }),
  })

interface Page<T> {
  readonly items: readonly T[]
  readonly metadata?: V1ListMeta
}

/** Keeps only what `pick` returns, so that a large namespace needs little memory. */
async function collect<T, Kept>(
  what: string,
  list: (page: { limit: number; _continue?: string }) => Promise<Page<T>>,
  pick: (item: T) => Kept | false,
): Promise<readonly Kept[]> {
  const readPage = async ({ limit, continue: _continue }: PageOptions) => {
    const { items, metadata } = await call(`list ${what}`, list({ limit, ...(_continue && { _continue }) }))
    // The typed API renames this field, and the untyped one does not.
    const next = metadata?._continue ?? textAt(metadata, 'continue')
    return ok({ items, ...(next && { continue: next }) })
  }
  const listed = await listAll(readPage, {}, (item) => pick(item) || undefined, { pageSize: PAGE_SIZE })
  if (!listed.ok) throw new CallError(`could not list ${what}: the pages never end`)
  return listed.value
}

const apps = (kind: Consumer['kind']) => ({ group: 'apps', version: 'v1', plural: `${kind}s` })

const READER_KINDS = [
  { kind: 'Pod', group: '', fieldSelector: 'status.phase!=Succeeded,status.phase!=Failed' },
  { kind: 'Deployment', group: 'apps', fieldSelector: '' },
  { kind: 'StatefulSet', group: 'apps', fieldSelector: '' },
  { kind: 'DaemonSet', group: 'apps', fieldSelector: '' },
  { kind: 'CronJob', group: 'batch', fieldSelector: '' },
]
type ReaderKind = (typeof READER_KINDS)[number]

export type Cluster = ReturnType<typeof createCluster>

export function createCluster(fetch: Fetch) {
  const configuration = configure(fetch)
  const core = new CoreV1Api(configuration)
  const objects = new CustomObjectsApi(configuration)

  const findReadersOfKind = ({ kind, group, fieldSelector }: ReaderKind, { namespace, name }: Name) => {
    const plural = `${kind.toLowerCase()}s`
    const root = group ? `/apis/${group}/v1` : '/api/v1'
    async function list({ limit, _continue = '' }: { limit: number; _continue?: string }) {
      const query = new URLSearchParams({ limit: String(limit), continue: _continue, fieldSelector })
      const url = `${KUBE_ORIGIN}${root}/namespaces/${namespace}/${plural}?${query}`
      const { signal, release } = timeLimit(TIMEOUT_MS)
      try {
        const response = await fetch(new Request(url, { headers: { 'User-Agent': USER_AGENT }, signal }))
        const body = await response.json()
        if (!response.ok) throw new ApiException(response.status, 'refused', body, {})
        return body as Page<Json>
      } finally {
        release()
      }
    }
    return collect(plural, list, (object) => toReaders(kind, object).get(name) ?? false)
  }

  return {
    listLogins: (namespace: string | undefined) =>
      collect<Login, Login>(
        'Logins',
        (page) =>
          namespace === undefined
            ? objects.listCustomObjectForAllNamespaces({ ...page, ...LOGINS, resourcePlural: LOGINS.plural })
            : objects.listNamespacedCustomObject({ ...page, ...LOGINS, namespace }),
        (login) => login,
      ),

    getLogin: ({ namespace, name }: Name) =>
      call<Login>('read the Login', objects.getNamespacedCustomObject({ ...LOGINS, namespace, name })).catch(
        unless(404),
      ),

    async setStatus(login: Login, status: LoginStatus): Promise<Login> {
      const { namespace, name } = login.metadata
      const request = { ...LOGINS, namespace, name, body: { ...login, status } }
      return call<Login>('write the status', objects.replaceNamespacedCustomObjectStatus(request))
    },

    getSecret: (name: Name) =>
      call(`read Secret ${name.name}`, core.readNamespacedSecret(name)).catch(unless(404)),

    /** Creates the Secret, or replaces exactly the version `before`. */
    async writeSecret(
      secret: V1Secret,
      before: V1Secret | undefined,
      { isDryRun = false, hasNewPassword = false } = {},
    ): Promise<void> {
      const { managedFields: _managedFields, ...metadata } = secret.metadata ?? {}
      const { namespace = '', name = '' } = metadata
      const request = {
        namespace,
        body: { ...secret, metadata },
        fieldManager: hasNewPassword ? PASSWORD_MANAGER : MANAGER,
        ...(isDryRun && { dryRun: 'All' }),
      }
      const write = before
        ? core.replaceNamespacedSecret({ ...request, name })
        : core.createNamespacedSecret(request)
      await call(`write Secret ${name}`, write, [secret, before ?? {}])
    },

    /**
     * The unfinished pods, the workloads and the CronJobs that name the Secret. The lists are begun after this call, or
     * at most `maxAgeMs` before it.
     */
    async findReaders(secret: Name, _maxAgeMs = 0): Promise<readonly Consumer[]> {
      const lists = READER_KINDS.map((kind) => {
        const list = findReadersOfKind(kind, secret)
        // The roles of earlier versions do not have this right, and CronJobs only matter for the checks.
        return kind.kind === 'CronJob' ? list.catch(unless(403)) : list
      })
      return (await Promise.all(lists)).flatMap((readers) => readers ?? [])
    },

    async annotatePods(
      namespace: string,
      { kind, name }: Consumer,
      annotations: Record<string, string>,
      { isDryRun = false } = {},
    ) {
      const body = { spec: { template: { metadata: { annotations } } } }
      const patch = objects.patchNamespacedCustomObject(
        { ...apps(kind), namespace, name, body, fieldManager: MANAGER, ...(isDryRun && { dryRun: 'All' }) },
        setHeaderOptions('Content-Type', PatchStrategy.MergePatch),
      )
      await call(`restart ${kind}/${name}`, patch).catch(unless(404))
    },

    async createEvent(event: KubeEvent, now: number, instance: string): Promise<void> {
      const body = { ...toEventObject(event, now, instance), reportingController: `${GROUP}/mintonce` }
      const events = { group: 'events.k8s.io', version: 'v1', plural: 'events' }
      await call(
        'create an Event',
        objects.createNamespacedCustomObject({ ...events, namespace: event.regarding.namespace, body }),
      )
    },
  }
}
