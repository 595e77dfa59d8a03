/** Runs the checks of `mintonce doctor` in this process, and records what it asked and said. */
import { examine } from '../../cli/doctor/doctor.ts'
import type { ReportedFinding } from '../../cli/doctor/finding.ts'
import { openKubeconfig } from '../../cli/shared/k8s/node-kubeconfig.ts'

export function startDoctor() {
  const { KUBECONFIG: path = '' } = process.env
  const reports: ReportedFinding[] = []
  const requests = new Set<string>()

  /** The findings that are not ok. */
  async function complaints(namespace?: string, as?: string): Promise<readonly ReportedFinding[]> {
    const { fetch } = await openKubeconfig({ path, impersonate: { as } })
    const findings = await examine((request) => {
      requests.add(request.method === 'GET' ? 'GET' : `${request.method} ${new URL(request.url).pathname}`)
      return fetch(request)
    }, namespace)
    reports.push(...findings)
    return findings.filter(({ level }) => level !== 'ok')
  }

  return { complaints, reports, requests }
}
