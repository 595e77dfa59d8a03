/** The `expr` of each alert in deploy/monitoring and knative/monitoring, in words. The page takes `for` and the severity from there. */
export const ALERT_CONDITIONS: Readonly<Record<string, string>> = {
  MintonceDown: 'Prometheus cannot scrape any mint service pod',
  MintonceUnavailable:
    'kube-apiserver reports the APIService as unavailable. This alert requires kube-apiserver metrics',
  MintonceMintsFailing: 'Three mint requests have failed with a `5xx` status within 15 minutes',
  MintoncePasswordsOverdue: 'An expired password has not been revoked',
  MintonceExpiryStopped:
    '`MINTONCE_EXPIRY` is `timer`, but no pod has completed an expiry check in the last 5 minutes',
  MintonceCertificateEnding: 'A certificate has less than 14 days and less than a sixth of its lifetime left',
  MintonceLoginStuck:
    'A Login is `Stalled`, or has not been ready for 15 minutes. With `restart: false`, the 15 minutes are counted from the end of the overlap',
  MintonceLoginsDown: 'The Login controller is down, or has disappeared within the last day',
  MintonceLoginsNotWatched:
    'The Login controller is running, but [cannot list or watch](#controller-readiness) Logins or their Secrets, or the mint service has no room for its watch on Credentials',
  MintonceLoginRotationBlocked:
    'The `Rotatable` condition of a Login is false, because [a rotation would lock the application out](../applications/rotation-problems.md)',
  MintonceLoginDegraded: 'A Login is `Degraded`, [for any reason](login.md#reasons-of-degraded)',
  MintonceLoginOutage:
    'A Login reports that [its application is down](../applications/rotation-problems.md#the-application-is-down)',
  MintonceAccountSetNotReady: 'An AccountSet is not ready',
  MintonceOperatorDown: 'The operator is down or unable to watch, or has disappeared within the last day',
  MintoncePersonNotApplied: 'A password change for a team member has not been applied',
  MintonceStrayUser:
    'An AccountSet has [a user that can log in but has no entry](database-users.md#removed-users-that-reappear)',
  MintonceRepeatedRepairs:
    'The operator keeps repairing the same user, probably because [something else is modifying it](database-users.md#repeated-repairs)',
  MintonceRemovedAccountNotRevoked:
    'An entry was removed from an AccountSet, but [its password has not been revoked](../applications/logins-and-rotation.md#deleting-a-login)',
  MintonceLoginPasswordOld:
    'The schedule of a Login should have replaced its password more than 7 days ago, even if the schedule is suspended. Logins without a schedule never trigger it',
  MintonceAdminPasswordOld:
    '[`mintonce rotate-admin`](../databases/admin-user.md#rotating-the-admin-password) last changed an admin password more than 35 days ago. Passwords that it has never rotated do not trigger it',
  MintonceExpiryJobFailing:
    'Only on Knative. The `mintonce-expiry` CronJob exists, but has not succeeded in the last 3 minutes. This alert requires kube-state-metrics',
}
