import { expect } from 'vitest'
import type { ControlPlane } from '../support/control-plane/start.ts'

/** `credentials` are flags of kubectl. The role allows the write, so only the admission policy can deny it. */
export async function expectConfined(plane: ControlPlane, ...credentials: readonly string[]): Promise<void> {
  const metadata = { namespace: 'default', name: 'unrelated' }
  await plane.apply([{ apiVersion: 'v1', kind: 'Secret', metadata }])
  const secret = await plane.kubectl(['-n', 'default', 'get', 'secret', 'unrelated', '-o', 'json'])
  const edited = JSON.stringify({ ...JSON.parse(secret.stdout), stringData: { token: 'replaced' } })
  const cluster = [
    '--kubeconfig=/dev/null',
    `--server=${plane.url}`,
    `--certificate-authority=${plane.caFile}`,
  ]
  const write = ['replace', '--dry-run=server', '--validate=false', '-f', '-']
  await expect
    .poll(async () => (await plane.kubectl([...cluster, ...credentials, ...write], edited)).stderr)
    .toContain("ValidatingAdmissionPolicy 'mintonce-secrets'")
}
