/**
 * Builds the Kubernetes Events for the warnings in a sync's plan (`plan.ts`), and for the orphans that a full sync keeps.
 */
import { shortList } from '../../core/lists.ts'
import { foreignEvent, regardingSecret } from '../../credentials/events.ts'
import type { HelmRelease, KubeEvent, StoredSecret } from '../../k8s/objects.ts'
import { regardingRelease } from '../accounts/regarding.ts'
import type { Warning } from './plan.ts'
import { allowsSeeding, SEED } from './release-state.ts'

/** How many further accounts an Event lists. */
const NAMED = 3

/**
 * Reports what a sync found but must not fix. There is one Event for each reason, not for each account, because
 * every full sync writes them again.
 */
export function warningEvents(release: HelmRelease, warnings: readonly Warning[]): readonly KubeEvent[] {
  return [...Map.groupBy(warnings, ({ is }) => is).values()].flatMap(([first, ...others]) => {
    if (first === undefined) return []
    const { note, ...event } = describe(release, first)
    const common = { type: 'Warning', action: 'Sync', isDeduplicated: true, ...event } as const
    return [{ ...common, regarding: regardingRelease(release), note: note + likewise(others) }]
  })
}

function likewise(others: readonly Warning[]): string {
  if (others.length === 0) return ''
  return `; likewise: ${shortList(others.map(subjectOf), NAMED, '; ')}`
}

function subjectOf(warning: Warning): string {
  if (warning.is === 'unwired') return 'spec.valuesFrom'
  if (warning.is === 'rejected') return warning.message
  return warning.is === 'kept' ? warning.secretName : warning.account.secretName
}

function describe(release: HelmRelease, warning: Warning): Pick<KubeEvent, 'reason' | 'note'> {
  switch (warning.is) {
    case 'missing':
      return {
        reason: 'AccountSecretMissing',
        note: `user ${warning.account.username} has no Secret ${warning.account.secretName}, and ${adviseOnMissing(release)}`,
      }
    case 'leftover':
      return {
        reason: 'AccountSecretLeftover',
        note: `Secret ${warning.account.secretName} belongs to an earlier release or user and is left alone: mint or revoke the password of user ${warning.account.username} to replace it, or adopt it`,
      }
    case 'foreign':
      return foreignEvent(regardingRelease(release), warning.account.secretName, warning.why)
    case 'unsound':
      return {
        reason: 'AccountSecretUnsound',
        note: `Secret ${warning.account.secretName} holds a value that the engine would not take as a verifier: mint the password of user ${warning.account.username} again`,
      }
    case 'kept':
      return {
        reason: 'AccountSecretKept',
        note: `Secret ${warning.secretName} belongs to an account that is no longer declared, and is kept: ${warning.why}; delete it when the user is gone from the engine`,
      }
    case 'unwired':
      return {
        reason: 'ValuesNotWired',
        note: 'spec.valuesFrom does not name the account Secrets of this release: the chart does not get them until the release is written through the admission webhook again',
      }
    case 'rejected':
      return { reason: 'AccountRefused', note: warning.message }
  }
}

function adviseOnMissing(release: HelmRelease): string {
  const { namespace, name } = release.metadata
  const remedy = `mint its password, or convert the one it has; if it never had one, run "mintonce seed -n ${namespace} --release ${name}"`
  return allowsSeeding(release)
    ? `the annotation ${SEED} does not apply, because the values, a valuesFrom source or the legacy Secret may have a password for it: ${remedy}`
    : `the release has been deployed: ${remedy}. To have missing Secrets seeded automatically, annotate the application or its HelmRelease with ${SEED}=true`
}

/** Reports an orphaned Secret whose password may be known. The release is gone, so the Event goes to the Secret. */
export const orphanEvent = ({ metadata }: StoredSecret): KubeEvent => ({
  type: 'Warning',
  reason: 'AccountSecretOrphaned',
  action: 'Sweep',
  note: `Secret ${metadata.name} belongs to a deleted release and is kept, because somebody may know its password: adopt it for the next release of that name, or delete it`,
  isDeduplicated: true,
  regarding: regardingSecret(metadata),
})
