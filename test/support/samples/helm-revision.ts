/** The Secret in which Helm stores a revision of a release (`pkg/storage/driver/util.go`). */
import { gzipSync } from 'node:zlib'
import type { Anything } from '../kube.ts'

/** A string stands for a revision that is already encoded. */
export function revisionSecret(name: string, version: number, revision: object | string) {
  const release =
    typeof revision === 'string' ? revision : gzipSync(JSON.stringify(revision)).toString('base64')
  const metadata = { name: `sh.helm.release.v1.${name}.v${version}` }
  return { apiVersion: 'v1', kind: 'Secret', metadata, data: { release: btoa(release) } }
}

/** A revision of a chart that reads the account Secrets of this HelmRelease, both by name and as values. */
export function newChartRevision({ metadata, spec }: Anything): object {
  const secrets = [...Object.keys(spec.values?.users ?? {}), 'default'].map(
    (username) => `${metadata.name}.${username.toLowerCase().replace(/[^a-z0-9]/g, '-')}.account`,
  )
  return { manifest: secrets.join('\n'), chart: { templates: [{ data: btoa('{{ .Values._accounts }}') }] } }
}
