/** The findings that keep a report without errors from looking like a complete production checklist. */
import { type CheckResult, skipForbidden, skipped } from '../finding.ts'

export const MANUAL_ITEMS = skipped(
  'ManualItems',
  'the rest of the checklist',
  'doctor cannot check backups, the encryption of etcd, emergency access, who should be able to mint, whether a server rejects plaintext, whether running pods have restarted since clientTLS was set, or the databases that have no AccountSet',
  'review these manually (docs/installation/production-checklist.md)',
)

export const OTHER_NAMESPACES = skipped(
  'OtherNamespaces',
  'AccountSets in other namespaces',
  'were not checked, even if a Login in this namespace uses them',
  'run this command without -n, or with their namespace',
)

export const UNREAD_ACCOUNT_SETS = skipped(
  'AccountSetsUnread',
  'AccountSets',
  'could not be listed, so their TLS, admin user and protection were not checked',
  'follow the remedy under "account-sets"',
)

/**
 * Reports the denied permissions that no finding names yet. Several checks do without what they may not read, and
 * would then pass on less than the whole picture.
 */
export const listUnreportedDenials = (denied: ReadonlySet<string>, reported: readonly CheckResult[]) =>
  [...denied]
    .filter((permission) => !reported.some(({ subject }) => subject === permission))
    .map(skipForbidden)
