/** Mints, revokes and deliveries on the real cluster, for the accounts of a stored format. */
import { expect } from 'vitest'
import type { Anything } from '../support/kube.ts'
import { command } from '../support/processes/command.ts'
import type { StoredAccount } from '../support/samples/stored-account-sets.ts'
import type { RealCluster } from './control-plane.ts'
import { credentialsIn } from './operator.ts'
import { SOON } from './stored-server.ts'

export async function waitUntilApplied({ admin }: RealCluster, namespace: string, credential: string) {
  const path = `${credentialsIn(namespace)}/${credential}`
  const readApplied = async () => (await admin.get(path)).status.conditions[0]
  await expect.poll(readApplied, { ...SOON, message: path }).toMatchObject({ status: 'True' })
}

/** Mints or revokes, and waits until that is applied. A person calls their team. Returns the status of the response. */
export async function issue(
  cluster: RealCluster,
  verb: 'mint' | 'revoke',
  { credential, shown }: Pick<StoredAccount, 'credential' | 'shown'>,
  spec = {},
): Promise<Anything> {
  const { namespace } = shown.metadata
  const { team = credential, person = 'root' } = shown.spec
  const create = ['create', '--raw', `${credentialsIn(namespace)}/${team}/${verb}`, '-f', '-']
  const { code, stdout, stderr } = await cluster.plane.kubectl(
    [...create, `--as=${person}`, '--as-group=system:masters'],
    JSON.stringify({ spec }),
  )
  expect(code, stderr).toBe(0)
  await waitUntilApplied(cluster, namespace, credential)
  return JSON.parse(stdout).status
}

/** Runs today's Login controller until the Logins in these namespaces are settled. Its clock starts at `time`. */
export async function deliverOnce(
  cluster: RealCluster,
  sites: readonly { readonly namespace: string }[],
  time: number,
): Promise<void> {
  const flags = ['--once', ...sites.map(({ namespace }) => `--namespace=${namespace}`)]
  const [node, ...args] = cluster.helperAt('today', time, flags)
  const { code, stdout } = await command(node, args)
  expect(code, stdout).toBe(0)
}
