/** `mintonce doctor`: connects `src/cli/doctor` to a cluster. */

import { examine } from '../doctor/doctor.ts'
import { formatTable } from '../doctor/finding.ts'
import { selectCluster } from '../doctor/select-cluster.ts'
import type { DoctorCommand } from '../flags/doctor.ts'
import { openCluster } from '../shared/cluster/connect.ts'

export async function runDoctor(
  { cluster, namespace, output }: Omit<DoctorCommand, 'is'>,
  print: (text: string) => void,
): Promise<number> {
  const access = await openCluster(cluster)
  const found = await examine((request) => access.fetch(request), namespace)
  const findings = found.map((finding) => ({ ...finding, remedy: selectCluster(cluster, finding.remedy) }))
  print(output === 'json' ? JSON.stringify({ findings }, undefined, 2) : formatTable(findings))
  return findings.some(({ level }) => level === 'error') ? 1 : 0
}
