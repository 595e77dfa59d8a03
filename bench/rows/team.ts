/** A team whose people all have a password. */
import { createClient, type IssueOptions } from '../../src/client/client.ts'
import { ACCOUNT_SET_API_VERSION, type AccountSet } from '../../src/k8s/crds/account-set.ts'
import { KUBE_ORIGIN } from '../../src/k8s/send.ts'
import { type AccountSetPlace, setsIn } from '../../test/support/control-plane/account-set-place.ts'
import { GROUP } from '../../test/support/control-plane/aggregated.ts'
import { type Bench, forEach, numbered, until } from '../measure.ts'

type Place = Pick<AccountSetPlace, 'admin' | 'plane'>

/** Makes an AccountSet with one team, whose people have each minted once. */
export async function createTeam(bench: Bench, place: Place, namespace: string, size: number, group = GROUP) {
  bench.doing(`creating a team of ${size}`)
  const set = `of-${size}`
  await place.admin.create(setsIn(namespace), {
    apiVersion: ACCOUNT_SET_API_VERSION,
    kind: 'AccountSet',
    metadata: { name: set },
    spec: {
      server: { engine: 'postgresql', adminSecret: 'admin', tls: { caSecret: 'ca' } },
      teams: [{ name: 'analysts', role: 'app', maxTTL: '8h' }],
    },
  })
  async function readTeam() {
    const { status }: AccountSet = await place.admin.get(`${setsIn(namespace)}/${set}`)
    return status?.teams?.[0]
  }
  await until('the team is applied', async () => (await readTeam())?.state === 'Applied')

  const address = { namespace, name: `${set}.analysts` }
  async function mintAs(person: string, options?: IssueOptions) {
    const client = clientOf(place, person, group)
    const minted = await client.mint(address, options)
    if (!minted.ok) throw new Error(minted.failure.message)
    return { ...minted.value.status, revoke: () => client.revoke(address, options) }
  }
  const mintAll = () => forEach(numbered('person', size), (person) => mintAs(person))
  await mintAll()
  await until(
    'all people are applied',
    async () => (await readTeam())?.appliedVersions?.split(' ').length === size,
  )
  let turn = 0
  function mintNext(options?: IssueOptions) {
    turn += 1
    return mintAs(`person${turn % size}`, options)
  }
  return { set, readTeam, mintAll, mintNext }
}

export function clientOf({ plane }: Place, person: string, group: string) {
  const fetch = (request: Request) => {
    request.headers.set('Impersonate-User', person)
    request.headers.set('Impersonate-Group', 'system:masters')
    return plane.adminFetch(request)
  }
  return createClient({ baseUrl: KUBE_ORIGIN, fetch, group })
}
