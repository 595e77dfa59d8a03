/** Stores the manifests of `-f` in the sandbox. */
import { read } from '../../../src/core/shape.ts'
import { exampleBindingsIn } from '../../sandbox/example.ts'
import type { Sandbox } from '../../sandbox/sandbox.ts'
import { StatusError } from '../../sandbox/status.ts'
import { locate } from '../../shared/manifests/files.ts'
import { distinct } from '../../shared/manifests/sentences.ts'
import { type Manifest, splitBuiltIn } from './manifest.ts'

/**
 * Stores the manifests, creates their namespaces, and lets the example users into those. Throws if the sandbox rejects
 * an object.
 */
export function loadManifests(sandbox: Sandbox, manifests: readonly Manifest[]): void {
  for (const { object } of splitBuiltIn(manifests).replaced) sandbox.unload(object)
  for (const name of distinct(manifests.map(({ namespace }) => namespace))) {
    sandbox.load({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } })
    for (const binding of exampleBindingsIn(name)) sandbox.load(binding)
  }
  for (const manifest of manifests) {
    try {
      sandbox.load(withoutClusterState(manifest))
    } catch (error) {
      if (!(error instanceof StatusError)) throw error
      throw new Error(`${locate(manifest)}: ${error.message}`, { cause: error })
    }
  }
}

/**
 * Drops the status, and all metadata except the name, namespace, labels and annotations. The output of `kubectl get`
 * has a version, owners and a status that mean nothing in another cluster.
 */
function withoutClusterState({ object, namespace, name }: Manifest): object {
  const { labels, annotations } = read(Object, object.metadata)
  return { ...object, metadata: { name, namespace, labels, annotations }, status: undefined }
}
