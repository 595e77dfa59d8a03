/** Completion and `--everyone` for a small team, in a namespace with many members of other teams and in one without. */
import { ACCOUNT_SET_LABEL, TEAM_LABEL } from '../../src/core/labels.ts'
import type { Anything } from '../../test/support/kube.ts'
import { createNamespace } from '../cluster/exemplar.ts'
import { type Site, startSite } from '../confirmed/site.ts'
import { type Bench, forEach, inPairs, numbered, type Row, timed, until } from '../measure.ts'
import { createTeam } from './team.ts'

const SIZE = 3

export const smallTeam: Row = async (bench) => {
  const others = bench.isQuick ? 5 : 5000
  const site = await startSite(bench, 'today')
  const [crowded, alone] = [await prepare(bench, site, 'crowded'), await prepare(bench, site, 'alone')]
  bench.doing(`creating ${others} members of other teams`)
  await copyMember(site, 'crowded', others)

  const compare = (rounds: number, time: (side: typeof alone) => Promise<number>) =>
    inPairs(bench, { rounds, warmUp: 2 }, { ours: () => time(crowded), baseline: () => time(alone) })
  const common = { against: 'alone in its namespace', goal: 1.2 }
  const beside = `beside ${others} members of other teams`
  return [
    {
      what: `completing a team, ${beside}`,
      ...common,
      ...(await compare(20, (side) => side.completeTeam())),
    },
    { what: 'completing its members', ...common, ...(await compare(20, (side) => side.completeMembers())) },
    {
      what: `\`--everyone\` for its ${SIZE} members`,
      ...common,
      ...(await compare(12, (side) => side.revoke())),
    },
  ]
}

async function prepare(bench: Bench, { cluster, kubectl }: Site, namespace: string) {
  await createNamespace(cluster, namespace)
  const { set, readTeam, mintAll } = await createTeam(bench, cluster, namespace, SIZE)
  const team = `${set}.analysts`

  const complete = (verb: string, start: string, count: number) =>
    timed(async () => {
      const { stdout } = await kubectl('__complete', verb, '-n', namespace, start)
      if (stdout.split(team).length - 1 !== count) throw new Error(`unexpected completions: ${stdout}`)
    })

  async function revoke(): Promise<number> {
    const ms = await timed(async () => {
      const { code, stderr } = await kubectl('revoke', '--everyone', team, '-n', namespace)
      if (code !== 0) throw new Error(`kubectl revoke ended with ${code}: ${stderr}`)
    })
    const revoked = (await readTeam())?.appliedVersions?.split(' ') ?? []
    await mintAll()
    await until('the new passwords are applied', async () => {
      const applied = (await readTeam())?.appliedVersions?.split(' ') ?? []
      return applied.filter((version) => !revoked.includes(version)).length === SIZE
    })
    return ms
  }

  return {
    completeTeam: () => complete('mint', '', 1),
    completeMembers: () => complete('revoke', `${team}.`, SIZE),
    revoke,
  }
}

/** The copies belong to five teams of an AccountSet that does not exist, so the operator has no work with them. */
async function copyMember({ cluster: { admin } }: Site, namespace: string, count: number): Promise<void> {
  const secrets = `/api/v1/namespaces/${namespace}/secrets`
  const { items } = await admin.get(`${secrets}?labelSelector=${TEAM_LABEL}`)
  const { type, data, metadata } = items.find((secret: Anything) => secret.type !== 'Opaque')
  await forEach([...numbered('person', count).entries()], ([index, person]) => {
    const team = `team${index % 5}`
    const labels = { ...metadata.labels, [ACCOUNT_SET_LABEL]: 'large', [TEAM_LABEL]: team }
    const name = `large.${team}.${person}.account`
    return admin.create(secrets, {
      metadata: { name, labels, annotations: metadata.annotations },
      type,
      data,
    })
  })
}
