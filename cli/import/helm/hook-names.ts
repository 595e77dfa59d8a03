/**
 * Builds the name patterns with which the post-renderer of `import` selects a Helm hook or a release's Job, such as a
 * migration, to patch its credentials. Many charts put the revision, a version or random characters into such a name,
 * so the patch must also match the name that the next upgrade renders.
 */

import { read } from '../../../src/core/shape.ts'
import type { Template } from '../cluster/workloads.ts'
import { toPattern } from '../deployment/kustomize.ts'
import type { FullRelease } from './releases.ts'
import { leavesOf } from './values.ts'

const ANY_WORD = '[a-z0-9.]+'
/** Matches several words, because a version can have any number of parts. */
const ANY_WORDS = '[-a-z0-9.]+'

const wordsIn = (text: string): readonly string[] => text.toLowerCase().match(/[a-z0-9]+/g) ?? []

/**
 * Returns a pattern for the name, with `variable` in place of each part that may change. A part is constant if it is a
 * word of the chart or its values, and does not look like a version.
 */
function generalize(name: string, release: FullRelease, spec: Template['spec'], variable: string): string {
  const containerNames = read([{ name: String }], spec.containers).map((each) => each.name)
  const values = leavesOf([release.values, release.defaults]).map(({ value }) => String(value))
  const words = new Set(wordsIn([release.source, release.chart.name, ...containerNames, ...values].join(' ')))
  const prefix = name.startsWith(`${release.name}-`) ? `${release.name}-` : ''
  const parts = name
    .slice(prefix.length)
    .split('-')
    .map((part) => (words.has(part) && !/^[rv]?\d/.test(part) ? part : variable))
  const merged = parts.filter((part, index) => part !== ANY_WORDS || parts[index - 1] !== ANY_WORDS)
  return `${toPattern(prefix)}${merged.join('-')}`
}

/**
 * A regular expression for the names of this hook. It matches no other workload of the release, because the patch would
 * add a container to that. If only the exact name achieves this, `verify` reports the hook once its name has changed.
 */
export function toHookPattern({ kind, name, spec }: Template, release: FullRelease): string {
  const others = [...release.manifest.templates, ...release.hooks.templates].filter(
    (other) => other.kind === kind && other.name !== name,
  )
  const patterns = [ANY_WORDS, ANY_WORD].map((variable) => generalize(name, release, spec, variable))
  const isUnique = (pattern: string) => !others.some((other) => matches(pattern, other.name))
  return patterns.find(isUnique) ?? toPattern(name)
}

/**
 * Whether the pattern matches the whole name. Only a `generateName` ends with a hyphen, and the post-renderer completes
 * it.
 */
const matches = (pattern: string, name: string): boolean =>
  new RegExp(`^${pattern}$`).test(name.replace(/-$/, '-x'))
