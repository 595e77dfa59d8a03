/** Turns the application in the namespace `shop` into the Helm release `store`, whose only value is the password. */

import { dirname, join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { stringify } from 'yaml'
import { parseManifests } from '../../../../src/k8s/node-yaml.ts'
import { secret } from '../../../support/in-memory/import-world.ts'
import { type Anything, decode } from '../../../support/kube.ts'
import { succeed } from '../../../support/processes/command.ts'
import { program } from '../../../support/tools/programs.ts'
import type { Cluster } from '../cluster.ts'

export const PASSWORD_VALUE = 'auth.password'

const API_VERSIONS: Record<string, string> = { Deployment: 'apps/v1', CronJob: 'batch/v1' }
const ANNOTATIONS = { 'meta.helm.sh/release-name': 'store', 'meta.helm.sh/release-namespace': 'shop' }

export const isWorkload = ({ kind }: Anything): boolean => kind in API_VERSIONS
const isInRelease = ({ kind, metadata }: Anything) => kind !== 'Pod' && metadata.namespace === 'shop'

export const toManifest = (objects: readonly Anything[]): string =>
  objects
    .map((object) => ({ apiVersion: API_VERSIONS[object.kind] ?? 'v1', ...object }))
    .map((object) => stringify(object, { version: '1.1', aliasDuplicateObjects: false }))
    .join('---\n')

export const fromManifest = (text: string): readonly Anything[] => parseManifests(text, () => undefined)

function toRecord(manifest: string, password: string, version: number): object {
  const chart = { metadata: { name: 'shop', version: '1.0.0' } }
  const record = {
    name: 'store',
    namespace: 'shop',
    version,
    chart,
    config: { auth: { password } },
    manifest,
    apply_method: 'ssa',
  }
  const release = gzipSync(JSON.stringify(record)).toString('base64')
  const stored = secret('shop', `sh.helm.release.v1.store.v${version}`, { release })
  return {
    ...stored,
    type: 'helm.sh/release.v1',
    metadata: { ...stored.metadata, labels: { owner: 'helm', status: 'deployed' } },
  }
}

const withOwner = (object: Anything, labels?: object) =>
  isWorkload(object) && isInRelease(object)
    ? { ...object, metadata: { ...object.metadata, labels, annotations: ANNOTATIONS } }
    : object

/** The objects as they are after `helm install`. */
export const install = (
  objects: readonly Anything[],
  password: string,
  labels?: object,
): readonly Anything[] => [
  ...objects.map((object) => withOwner(object, labels)),
  toRecord(toManifest(objects.filter(isInRelease)), password, 1),
]

function replacePassword(object: Anything, old: string, next: string): Anything {
  const replace = (text: string) =>
    text.replaceAll(old, next).replaceAll(encodeURIComponent(old), encodeURIComponent(next))
  if (object.kind !== 'Secret') return JSON.parse(replace(JSON.stringify(object)))
  const values = Object.entries<string>(object.data).map(([key, value]) => [key, replace(decode(value))])
  return secret('shop', object.metadata.name, Object.fromEntries(values))
}

/** Returns an imitation of `helm upgrade`, which runs the real post-renderer in the import's folder. */
export function upgraderOf(objects: readonly Anything[], installed: string) {
  let revision = 1
  return async (
    { cluster, folder }: { cluster: Cluster; folder: string },
    password = installed,
  ): Promise<void> => {
    const manifest = await succeed('sh', [join(folder, 'post-renderers/shop-store/run.sh')], {
      stdin: toManifest(
        objects.filter(isInRelease).map((each) => replacePassword(each, installed, password)),
      ),
      env: { PATH: `${dirname(await program('kubectl'))}:${process.env.PATH}`, KUBECONFIG: '/dev/null' },
    })
    for (const object of fromManifest(manifest)) {
      cluster.put(withOwner(object))
      if (isWorkload(object)) cluster.rollOut(object)
    }
    cluster.find('Secret', 'shop', `sh.helm.release.v1.store.v${revision}`).metadata.labels.status =
      'superseded'
    revision += 1
    cluster.put(toRecord(manifest, password, revision))
  }
}
