import { readFileSync } from 'node:fs'
import type { Admin, Anything } from './kube.ts'

/** Objects as a released version wrote them. Never regenerate these files. */
export const fixture = (name: string, format = 1): Anything =>
  JSON.parse(readFileSync(new URL(`../fixtures/format-${format}/${name}.json`, import.meta.url), 'utf8'))

export const collectionOf = ({ apiVersion = 'v1', kind, metadata: { namespace } }: Anything): string =>
  `/${apiVersion === 'v1' ? 'api' : 'apis'}/${apiVersion}${namespace ? `/namespaces/${namespace}` : ''}/${kind.toLowerCase()}s`

/** Creates or overwrites fixture objects. The server assigns new UIDs, so references are translated: load owners first. */
export function loaderOf(admin: Admin, uids = new Map<string, string>()) {
  return async (original: Anything): Promise<void> => {
    const object = JSON.parse(
      JSON.stringify(original).replace(/[0-9a-f]{8}-[0-9a-f-]{27}/g, (uid) => uids.get(uid) ?? uid),
    )
    const { uid: _uid, resourceVersion: _version, ...metadata } = object.metadata
    const path = `${collectionOf(object)}/${metadata.name}`
    const stored = (await admin.find(path))
      ? await admin.change(path, (old) =>
          Object.assign(old, object, { metadata: { ...old.metadata, ...metadata } }),
        )
      : await admin.create(collectionOf(object), { ...object, metadata })
    uids.set(original.metadata.uid, stored.metadata.uid)
    if (object.status === undefined) return
    const status = JSON.parse(JSON.stringify(object.status), (key, value) =>
      key === 'observedGeneration' ? value + stored.metadata.generation - metadata.generation : value,
    )
    await admin.change(`${path}/status`, (each) => Object.assign(each, { status }))
  }
}
