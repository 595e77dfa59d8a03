/** Looks for the old passwords where the import found them. A deployment may have removed every reference to those places. */

import type { ClusterReader } from '../../shared/cluster/reader.ts'
import type { Lookup } from '../../shared/k8s/pod-variables.ts'
import type { Inventory } from '../cluster/inventory.ts'
import { toWorkload } from '../cluster/workloads.ts'
import { findConnectionStrings } from '../evidence/connection-strings.ts'
import { findPairs } from '../evidence/passwords.ts'
import { toSubject } from '../evidence/search.ts'
import { findPasswordValues } from '../evidence/text.ts'
import type { Topology } from '../evidence/topology.ts'
import { type FullRelease, readRelease } from '../helm/releases.ts'
import type { PasswordSource, StoredPlan, StoredUser } from '../stored-plan.ts'

interface Sources {
  readonly reader: ClusterReader
  readonly inventory: Inventory
  readonly topology: Topology
}

/** Returns the possible old passwords by username. The server has yet to confirm them. */
export async function recallPasswords(
  { users, helmRevisions }: StoredPlan,
  { reader, inventory, topology }: Sources,
): Promise<ReadonlyMap<string, readonly string[]>> {
  await inventory.data.load(users.flatMap(({ passwordSources }) => passwordSources))
  const revisions = (
    await Promise.all(helmRevisions.map((ref) => inventory.attempt(readRelease(reader, ref))))
  ).filter((release) => release !== undefined)
  const lookupIn = ({ manifest, hooks }: FullRelease, namespace: string): Lookup =>
    hooks.overlay(namespace, manifest.overlay(namespace, inventory.data.lookupIn(namespace)))

  const pairs = revisions.flatMap((release) =>
    [...release.manifest.templates, ...release.hooks.templates].flatMap((template) =>
      findPairs(toSubject(toWorkload(template, lookupIn(release, template.namespace)), topology, [])),
    ),
  )
  function recall({ username, passwordSources }: StoredUser): readonly string[] {
    const inSources = passwordSources.flatMap((source) => {
      const lookups = [
        inventory.data.lookupIn(source.namespace),
        ...revisions.map((each) => lookupIn(each, source.namespace)),
      ]
      return lookups.flatMap((lookup) => extract(lookup(source)[source.key], source, username))
    })
    const inTemplates = pairs.filter(
      (pair) => pair.username === username && pair.isForDatabase && pair.hostKind !== 'other',
    )
    return [...inSources, ...inTemplates.map(({ password }) => password)]
  }
  return new Map(users.map((user) => [user.username, recall(user)]))
}

function extract(
  value: string | undefined,
  { isWholeValue }: PasswordSource,
  username: string,
): readonly string[] {
  if (value === undefined) return []
  if (isWholeValue) return [value.replace(/\r?\n$/, '')]
  const strings = findConnectionStrings(value).filter((each) => each.username === username)
  return strings.length > 0 ? strings.flatMap(({ passwords }) => passwords) : findPasswordValues(value)
}
