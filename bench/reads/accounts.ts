/** Fills a namespace with accounts of one kind, each minted once. */
import { join } from 'node:path'
import { releaseOf } from '../../test/contract/tenant.ts'
import { type AccountSetPlace, setsIn } from '../../test/support/control-plane/account-set-place.ts'
import { startPostgresql } from '../../test/support/databases/postgresql.ts'
import { startProgram } from '../../test/support/processes/program.ts'
import { type Bench, forEach, numbered } from '../measure.ts'
import { createTeam } from '../rows/team.ts'
import { withUsers, workFolder } from '../servers.ts'

export interface Accounts {
  readonly namespace: string
  /** The names of the Credentials. */
  readonly names: readonly string[]
  /** The collection that a read also needs, besides the Secrets and the operators' objects. */
  readonly related?: string
}

type Fill = (bench: Bench, place: AccountSetPlace, size: number) => Promise<Accounts>

const USERS_PER_RELEASE = 10

async function mintEach(place: AccountSetPlace, namespace: string, names: readonly string[]) {
  await forEach(names, async (name) => {
    const minted = await place.mintonce.mint({ namespace, name })
    if (!minted.ok) throw new Error(minted.failure.message)
  })
  return { namespace, names }
}

/** Creates the namespace with PostgreSQL releases, and returns the names of their accounts. */
async function createReleases(
  { admin }: AccountSetPlace,
  namespace: string,
  size: number,
  hasUsers: boolean,
) {
  await admin.create('/api/v1/namespaces', { metadata: { name: namespace } })
  const users = numbered('u', USERS_PER_RELEASE)
  const releases = numbered('r', Math.ceil(size / USERS_PER_RELEASE))
  await forEach(releases, (name) =>
    admin.create(
      `/apis/helm.toolkit.fluxcd.io/v2/namespaces/${namespace}/helmreleases`,
      releaseOf('Postgres', name, hasUsers ? withUsers(users) : {}),
    ),
  )
  return releases.flatMap((release) => users.map((user) => `postgres-${release}.${user}`))
}

const templates: Fill = async (_, place, size) => {
  const namespace = 'tenant-templates'
  const names = await createReleases(place, namespace, size, false)
  const related = `/apis/cozystack.io/v1alpha1/namespaces/${namespace}/credentialtemplates`
  await forEach(names, (name) => {
    const [release, username] = name.split('.')
    return place.admin.create(related, {
      apiVersion: 'cozystack.io/v1alpha1',
      kind: 'CredentialTemplate',
      metadata: { name, annotations: { 'meta.helm.sh/release-name': release } },
      spec: { username, format: { name: 'scram-sha-256' } },
    })
  })
  return { ...(await mintEach(place, namespace, names)), related }
}

const definitions: Fill = async (_, place, size) => {
  const namespace = 'tenant-definitions'
  return mintEach(place, namespace, await createReleases(place, namespace, size, true))
}

const selfDeclared: Fill = async (_, place, size) => {
  const [namespace, names] = ['self-declared', numbered('orders.u', size)]
  await place.admin.create('/api/v1/namespaces', { metadata: { name: namespace } })
  await forEach(names, (name) =>
    place.admin.create(`/api/v1/namespaces/${namespace}/secrets`, {
      metadata: {
        name: `${name}.account`,
        labels: { 'credentials.cozystack.io/account': 'true' },
        annotations: { 'credentials.cozystack.io/format': 'scram-sha-256' },
      },
      type: 'kubernetes.io/basic-auth',
      stringData: { username: name.replace('.', '_') },
    }),
  )
  return mintEach(place, namespace, names)
}

/** The operator runs only until it has applied every password. */
const members: Fill = async (bench, place, size) => {
  const namespace = 'team'
  const server = await startPostgresql('debian')
  bench.atEnd(server.stop)
  await place.createNamespace(namespace, server.endpoint)
  const cli = join(await workFolder(bench), 'dist/cli.js')
  const operator = await startProgram(
    [process.execPath, cli, 'operator', `--kubeconfig=${place.kubeconfig}`],
    {
      ready: /"started"/,
    },
  )
  await createTeam(bench, place, namespace, size).finally(operator.stop)
  const listed = await place.mintonce.list(namespace)
  if (!listed.ok) throw new Error(listed.failure.message)
  const names = listed.value.items.filter(({ spec }) => spec.person).map(({ metadata }) => metadata.name)
  return { namespace, names, related: setsIn(namespace) }
}

export const KINDS = {
  templates,
  definitions,
  'self-declared Secrets': selfDeclared,
  'team members': members,
} as const
