/** An overlay patches a list item by its index. So a released list may grow only at its end, and an item may change only in place. */
import type { Anything } from '../support/kube.ts'

const nameOf = (item: Anything): string | undefined => item?.name ?? item?.alert ?? item?.record

const wordsOf = (item: unknown) => new Set(JSON.stringify(item).match(/\w+/g))

/** From 0 to 1 for the share of common words, and 1 more for the same name. Only a copy gets 3. */
function likeness(a: unknown, b: unknown): number {
  if (JSON.stringify(a) === JSON.stringify(b)) return 3
  const [first, second] = [wordsOf(a), wordsOf(b)]
  const common = [...first].filter((word) => second.has(word))
  const share = common.length / (new Set([...first, ...second]).size || 1)
  const hasSameName = nameOf(a) !== undefined && nameOf(a) === nameOf(b)
  return hasSameName ? 1 + share : share
}

/** What has become of the item at `index`, unless it is still there. Most items have no name, so their words decide. */
function findFate(before: readonly unknown[], now: readonly unknown[], index: number): string | undefined {
  const item = before[index]
  const inPlace = index < now.length ? likeness(item, now[index]) : 0
  // An item that is more like its own predecessor has not moved there.
  const isBetterPlace = (other: number) =>
    likeness(item, now[other]) > Math.max(inPlace, other in before ? likeness(before[other], now[other]) : 0)
  const [place] = [...now.keys()]
    .filter(isBetterPlace)
    .sort((a, b) => likeness(item, now[b]) - likeness(item, now[a]))
  if (place !== undefined) return `is now at ${place}`
  const isGone = index >= now.length || nameOf(item) !== nameOf(now[index])
  return isGone ? 'is gone' : undefined
}

function compareFields(before: Anything, now: Anything, path: string): readonly string[] {
  if (typeof before !== 'object' || before === null) return []
  if (!Array.isArray(before))
    return Object.keys(before).flatMap((key) => compareFields(before[key], now?.[key], `${path}/${key}`))

  const items = Array.isArray(now) ? now : []
  return before.flatMap((item, index) => {
    const fate = findFate(before, items, index)
    return fate ? `${path}/${index} ${fate}` : compareFields(item, items[index], `${path}/${index}`)
  })
}

/** The Kubernetes objects in a list of objects or of files, by file, kind, namespace and name. */
function listObjects(value: Anything, file = ''): (readonly [string, Anything])[] {
  if (Array.isArray(value)) return value.flatMap((item) => listObjects(item, file))
  if (value?.objects) return listObjects(value.objects, `${value.name}: `)
  if (!value?.apiVersion) return []
  const name = [value.metadata?.namespace, value.metadata?.name].filter(Boolean).join('/')
  return [[`${file}${value.kind} ${name}`, value]]
}

/** Names each list item that has lost its index. The objects themselves may come in any order. */
export function findMovedItems(before: unknown, now: unknown): readonly string[] {
  const objects = Map.groupBy(listObjects(now), ([id]) => id)
  // A file of examples may have two objects of one name.
  return listObjects(before).flatMap(([id, object]) =>
    compareFields(object, objects.get(id)?.shift()?.[1], `${id} `),
  )
}
