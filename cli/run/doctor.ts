/** `mintonce doctor`: connects `cli/doctor` to a cluster. */

import { examine } from '../doctor/doctor.ts'
import { formatTable } from '../doctor/finding.ts'
import { selectCluster } from '../doctor/select-cluster.ts'
import type { DoctorCommand } from '../flags/doctor.ts'
import { openCluster } from '../shared/cluster/connect.ts'
import { openMintService, readServer } from './mint-service.ts'

export async function runDoctor(
  { cluster, server: given, namespace, output, isProduction }: Omit<DoctorCommand, 'is'>,
  print: (text: string) => void,
): Promise<number> {
  const server = readServer(given, { isRequired: false })
  const access = await openCluster(cluster)
  const fetch = (request: Request) => access.fetch(request)
  const direct = server && { url: server.url, open: () => openMintService(server, { ...cluster, fetch }) }
  const found = await examine(fetch, namespace, { server: direct, isProduction })
  const findings = found.map((finding) => ({
    ...finding,
    remedy: selectCluster(cluster, finding.remedy, server),
  }))
  print(output === 'json' ? JSON.stringify({ findings }, undefined, 2) : formatTable(findings))
  return findings.some(({ level }) => level === 'error') ? 1 : 0
}
