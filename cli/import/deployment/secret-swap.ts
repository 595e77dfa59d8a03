/**
 * Decides whether workloads can read the Login's Secret in place of their current one. They can if that has the same
 * effect as their patches: each credential changes, and every other variable and file keeps its value.
 */
import { CA_KEY } from '../../../src/core/client-tls.ts'
import { ADDRESS_KEYS } from '../../../src/core/server-address.ts'
import { listSecretReferences } from '../../../src/k8s/pods/secret-references.ts'
import { type ObjectRef, readPodSpec } from '../../../src/k8s/pods/spec.ts'
import type { Data, Lookup } from '../../shared/k8s/pod-variables.ts'
import { describeInput, type Input, readContainers } from '../cluster/inputs.ts'
import type { Inventory } from '../cluster/inventory.ts'
import { type Template, titleOf } from '../cluster/workloads.ts'
import type { Redirection } from '../evidence/changes.ts'
import type { Client } from '../evidence/clients.ts'
import { listNamedSecrets } from '../evidence/settings.ts'
import type { Topology } from '../evidence/topology.ts'
import { changesUsername } from '../plan.ts'
import { distinct } from '../wording.ts'
import { findMissingOverrides } from './saved-passwords.ts'
import { type DeployedApplication, findManualReasons, redirectionsOf, secretDataOf } from './secret-keys.ts'

export interface SecretSwap {
  /** The Secrets that hold the credentials now. */
  readonly secrets: readonly string[]
  readonly login: string
  /** The Login's `spec.secret.data`, with the keys that the workloads read from those Secrets. */
  readonly keys: Data
  /** The ConfigMaps of the clients in which the name can change too, because the Login has every key that they select. */
  readonly configMaps: readonly string[]
}

interface Cluster {
  readonly inventory: Inventory
  readonly topology: Topology
}

/** A variable or a file of a client. */
interface Use {
  readonly client: Client
  readonly input: Input
  /** Its new value, if it holds credentials that change. */
  readonly template: string | undefined
}

/**
 * Returns the swap, or a clause on why it is unsafe. `templates` are all workloads in which the Secret's name would
 * change.
 */
export function planSecretSwap(
  applications: readonly DeployedApplication[],
  templates: readonly Template[],
  cluster: Cluster,
): SecretSwap | string {
  const [application] = applications
  if (!application || applications.length > 1) return 'its workloads need more than one Login'
  const titles = new Set(templates.map(titleOf))
  const clients = application.clients.filter(({ workload }) => titles.has(titleOf(workload)))
  const problem = clients.map((client) => findClientProblem(application, client)).find(Boolean)
  if (problem) return problem

  const uses = clients.flatMap((client) => listUses(application, client))
  const secrets = distinct(uses.flatMap(({ input, template }) => (template && input.source?.name) || []))
  if (secrets.length === 0) return 'none of its workloads reads the password from a Secret'
  const data = new Map(Object.entries(secretDataOf(application)))
  data.set('username', '{username}').set('password', '{password}')
  for (const use of uses) {
    const { source } = use.input
    if (!source || !isOneOf(secrets, source)) continue
    const wanted = use.template ?? toConstant(source.key, use, application, cluster)
    if (wanted === undefined) {
      const { input } = uses.find((each) => each.template && each.input.source?.name === source.name) ?? use
      return `the Login cannot supply the key ${source.key} for ${describeUse(use)}, which shares the Secret ${source.name} with ${describeInput(input)}`
    }
    if (wanted !== (data.get(source.key) ?? wanted))
      return `the Login cannot supply the key ${source.key} of the Secret ${source.name} for ${describeUse(use)}`
    data.set(source.key, wanted)
  }

  const { username: _username, password: _password, ...keys } = Object.fromEntries(data)
  const swap = {
    secrets,
    login: application.login,
    keys,
    configMaps: listSwappableConfigMaps(uses, secrets, cluster),
  }
  return templates.map((each) => findSideEffect(each, swap, clients, cluster)).find(Boolean) ?? swap
}

function listSwappableConfigMaps(
  uses: readonly Use[],
  secrets: readonly string[],
  { inventory }: Cluster,
): readonly string[] {
  const isRead = (name: string, key: string) =>
    uses.some(({ input: { source } }) => source && isOneOf([name], source) && source.key === key)
  const settings = distinct(uses.map(({ client }) => client.workload)).flatMap(({ containers, namespace }) =>
    listNamedSecrets(containers).flatMap(({ name, key, setting: { source } }) => {
      if (source?.kind !== 'ConfigMap' || !secrets.includes(name)) return []
      const keys = key ? [key] : Object.keys(inventory.data.lookupIn(namespace)({ kind: 'Secret', name }))
      return { configMap: source.name, isSupplied: keys.every((each) => isRead(name, each)) }
    }),
  )
  return [...Map.groupBy(settings, ({ configMap }) => configMap)]
    .filter(([, own]) => own.every(({ isSupplied }) => isSupplied))
    .map(([configMap]) => configMap)
}

const isOneOf = (secrets: readonly string[], { kind, name }: ObjectRef): boolean =>
  kind === 'Secret' && secrets.includes(name)

const describeUse = ({ input, client }: Use): string =>
  `${describeInput(input)} of ${titleOf(client.workload)}`

function findClientProblem(application: DeployedApplication, client: Client): string | undefined {
  const title = titleOf(client.workload)
  if (findManualReasons(application, client).length > 0) return `${title} must be moved manually`
  const [missing] = findMissingOverrides(client)
  if (missing) return `${title} also needs the variable ${missing.override.name}`
  const fixed = listUses(application, client).find(
    ({ input, template }) => template && input.source?.kind !== 'Secret',
  )
  return fixed && `${describeUse(fixed)} does not come from a Secret`
}

const isAt = (input: Input, place: Redirection['place']): boolean =>
  place.type === 'variable'
    ? input.type === 'variable' && input.name === place.name
    : input.type === 'file' && input.volume === place.volume && input.pathInVolume === place.pathInVolume

function listUses(application: DeployedApplication, client: Client): readonly Use[] {
  const redirections = redirectionsOf(application, client)
  // A derived value, as in postgres://app:$(PASSWORD)@db/shop, needs no template of its own if the user is kept.
  const follows = (input: Input) =>
    !changesUsername(application.strategy) &&
    client.copies.some((copy) => copy.input === input && copy.isDerived)
  return client.workload.containers.flatMap(({ name, inputs }) =>
    inputs.map((input) => {
      const redirection = redirections.find(
        ({ container, place }) => container.name === name && isAt(input, place),
      )
      return { client, input, template: follows(input) ? undefined : redirection?.template }
    }),
  )
}

/** A host, or a URL that has no room for a secret. */
const ADDRESS = /^(?:[a-z:]+:\/\/)?(?<host>[-.\w]+)(?::\d+)?(?:\/[-\w]*)?(?:\?sslmode=[-a-z]+)?$/
const TLS_MODE = /^(disable|allow|prefer|require|verify-ca|verify-full)$/

/**
 * The template for a key that must keep its value. Undefined unless that value is known not to be secret. An address is
 * copied, because the application may reach the server by another route than the Login's {host}.
 */
function toConstant(
  key: string,
  { input: { value }, client }: Use,
  { strategy, username, namespace }: DeployedApplication,
  { topology }: Cluster,
): string | undefined {
  if (/pass|pwd|secret|token/i.test(key)) return undefined
  if (value === username && !changesUsername(strategy)) return '{username}'
  const host = ADDRESS.exec(value)?.groups?.host
  const isPublic =
    (host !== undefined && topology.classifyHost(host, namespace) === 'server') ||
    (/port$/i.test(key) && /^\d{1,5}$/.test(value)) ||
    (client.databases.includes(value) && !/[{}]/.test(value)) ||
    TLS_MODE.test(value)
  return isPublic ? value : undefined
}

/** What the swap would do to this workload, other than change its credentials. */
function findSideEffect(
  template: Template,
  { secrets, keys }: SecretSwap,
  clients: readonly Client[],
  { inventory, topology }: Cluster,
): string | undefined {
  const title = titleOf(template)
  const references = listSecretReferences(readPodSpec(template.spec)).filter(({ secret }) =>
    secrets.includes(secret.name),
  )
  const name = references[0]?.secret.name
  if (name && topology.isServer(template)) return `the database server ${title} also reads the Secret ${name}`
  const live = clients.find(({ workload }) => titleOf(workload) === title)?.workload
  if (!live) return name && `${title} also reads the Secret ${name}, and does not move`

  const lookup = inventory.data.lookupIn(template.namespace)
  const summarize = (each: Template) =>
    listReads(each, secrets, lookup)
      .flatMap(({ place, key }) => (key ? `${place} ${key}` : []))
      .toSorted()
      .join()
  if (summarize(live) !== summarize(template)) return `${title} has been edited since it was deployed`

  const supplied = ['username', 'password', ...Object.keys(keys)]
  const required = references.find(
    ({ secret }) => secret.key && !secret.optional && !supplied.includes(secret.key),
  )
  if (required) return `the Login cannot supply the key ${required.secret.key}, which ${title} requires`

  return findAddedKey(template, secrets, [...supplied, ...ADDRESS_KEYS, CA_KEY], lookup)
}

/** The inputs of a workload. Those that come from one of the `secrets` have a key. */
const listReads = ({ spec }: Template, secrets: readonly string[], lookup: Lookup) =>
  readContainers(spec, lookup).flatMap(({ name, inputs }) =>
    inputs.map((input) => ({
      input,
      // Some frameworks ignore case, and would take the Login's "port" for PORT.
      place: `${name} ${describeInput(input).toLowerCase()}`,
      key: input.source && isOneOf(secrets, input.source) ? input.source.key : undefined,
    })),
  )

/**
 * Describes an input that the swap would add to the workload, as a clause. A pod that takes a whole Secret, or an
 * optional key, also gets the keys that only the Login has.
 */
function findAddedKey(
  template: Template,
  secrets: readonly string[],
  keys: readonly string[],
  lookup: Lookup,
): string | undefined {
  const ofLogin = Object.fromEntries(keys.map((key) => [key, '']))
  const before = Map.groupBy(listReads(template, secrets, lookup), ({ place }) => place)
  const after = listReads(template, secrets, (object) =>
    isOneOf(secrets, object) ? ofLogin : lookup(object),
  )
  const addsVariables = after.some(
    ({ input, place }) => input.type === 'variable' && input.isFromWholeObject && !before.has(place),
  )
  if (addsVariables)
    return `${titleOf(template)} takes the whole Secret with envFrom, and could mistake other keys of the Login, such as host and port, for its own settings`
  const added = after.find(({ input, place, key }) => {
    const earlier = before.get(place)
    return key && (earlier ? earlier.every((each) => each.key !== key) : !input.isFromWholeObject)
  })
  return (
    added && `the Login's key ${added.key} would set ${describeInput(added.input)} of ${titleOf(template)}`
  )
}
