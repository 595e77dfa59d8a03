/** Groups the clients into applications, and names their entries and Logins. */
import type { Client } from './evidence/clients.ts'
import type { AppName, ClientGroup, Request } from './plan.ts'
import { stopFor } from './stops.ts'
import { listOf } from './wording.ts'

/**
 * The maximum length of a base name. MySQL allows 32 characters, and this leaves room for the suffixes that entries,
 * users and Logins get.
 */
export const MAX_LABEL = 24

export function toLabel(text: string, fallback: string): string {
  const label = text.toLowerCase().replace(/[^a-z0-9]+/g, '-')
  return label.slice(0, MAX_LABEL).replace(/^-|-$/g, '') || fallback
}

export type Namer = (wanted: string) => string

/**
 * Creates a function that hands out each name once, and adds a number to a name that is taken. It also reserves NAME-a
 * and NAME-b, which an entry with two users needs.
 */
export function createNamer(takenNames: Iterable<string> = []): Namer {
  const taken = new Set(takenNames)
  const formsOf = (name: string) => [name, `${name}-a`, `${name}-b`]
  return (wanted) => {
    let name = wanted
    for (let number = 2; formsOf(name).some((form) => taken.has(form)); number++) name = `${wanted}-${number}`
    for (const form of formsOf(name)) taken.add(form)
    return name
  }
}

type UnnamedGroup = Pick<ClientGroup, 'namespace' | 'username' | 'clients'>

/** Groups the clients by namespace and user, and names each group. Returns the groups by username. */
export function groupClients(
  clients: readonly Client[],
  request: Request,
  nameEntry: Namer,
): ReadonlyMap<string, readonly ClientGroup[]> {
  const nameLogin = createNamer(request.takenLogins)
  function reserve(group: UnnamedGroup, wanted: string): ClientGroup {
    const name = nameEntry(wanted)
    const login = nameLogin(`${group.namespace}/${name}-login`).slice(group.namespace.length + 1)
    return { ...group, name, login }
  }
  const bySelector = Map.groupBy(clients, ({ workload, username }) =>
    selectorOf({ namespace: workload.namespace, username }),
  )
  const groups = [...bySelector.values()].map((own) => {
    const { workload, username } = own[0] as Client
    return { namespace: workload.namespace, username, clients: own }
  })

  const chosen = reserveChosenNames(groups, request.appNames, reserve)
  function generate(group: UnnamedGroup): ClientGroup {
    const first = group.clients[0] as Client
    const named = reserve(group, toLabel(suggestName(first, clients, request), 'app'))
    return { ...named, hasGeneratedName: named.name !== first.workload.name }
  }
  const named = groups.map((group) => chosen.get(group) ?? generate(group))
  return Map.groupBy(named, ({ username }) => username)
}

export const selectorOf = ({ namespace, username }: Omit<UnnamedGroup, 'clients'>): string =>
  `${namespace}/${username}`

/**
 * Reserves the names from `--app-name` for their groups. Names are permanent, so one that is taken stops the import
 * instead of getting a number.
 */
function reserveChosenNames(
  groups: readonly UnnamedGroup[],
  appNames: readonly AppName[],
  reserve: (group: UnnamedGroup, name: string) => ClientGroup,
): ReadonlyMap<UnnamedGroup, ClientGroup> {
  const chosen = new Map<UnnamedGroup, ClientGroup>()
  const advice =
    groups.length > 0
      ? `Give NAMESPACE/USER=NAME. The applications are ${listOf(groups.map(selectorOf))}`
      : 'Run the command without this flag to see why none moves'
  const problems = appNames.flatMap(({ selector, name }) => {
    const flag = `--app-name ${selector === undefined ? '' : `${selector}=`}${name}`
    const matches = groups.filter((each) => [undefined, each.username, selectorOf(each)].includes(selector))
    const [group] = matches
    if (!group || matches.length > 1) return `${flag} matches ${matches.length} applications. ${advice}`
    if (chosen.has(group)) return `${flag} is a second name for ${selectorOf(group)}: remove one`
    const named = reserve(group, name)
    chosen.set(group, named)
    if (named.name !== name)
      return `${flag} conflicts with the name of a database user or of another application: choose another name`
    return named.login === `${name}-login`
      ? []
      : `${flag} conflicts with the Login or Secret ${group.namespace}/${name}-login: choose another name`
  })
  stopFor(problems)
  return chosen
}

/**
 * Suggests a name for the client's application, based on the workload's name. If the workload has other credentials
 * too, or a namesake that does not move, the name also includes the user or the AccountSet. That way, neither this
 * import nor another one gives two Logins the same name.
 */
function suggestName(client: Client, moving: readonly Client[], request: Request): string {
  const { workload, username, hasOtherCredentials } = client
  if (moving.some((other) => other.workload === workload && other.username !== username))
    return `${workload.name}-${username}`
  // Usernames are shared by the whole server, and another database's application may have the same name.
  const hasNamesake = request.clients.some(
    (other) =>
      other.workload.name === workload.name && other.workload !== workload && !moving.includes(other),
  )
  return hasOtherCredentials || hasNamesake ? withSuffix(workload.name, request.name) : workload.name
}

/** Appends the end of `suffix` to the name. If the result would exceed `MAX_LABEL`, the name is shortened to make room. */
function withSuffix(name: string, suffix: string): string {
  const ending = `-${suffix.slice(-MAX_LABEL / 2)}`
  return `${name.slice(0, MAX_LABEL - ending.length)}${ending}`
}
