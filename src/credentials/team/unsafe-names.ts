/**
 * Warns of Kubernetes usernames that do not identify one person. A member's database user is derived from that name,
 * but some authentication methods give one username to many people, or many usernames to one person.
 */

const UNSAFE_NAMES: readonly { readonly pattern: RegExp; readonly problem: string }[] = [
  {
    // The AWS CLI gives every role session this name. A mapping can put any text before it.
    pattern: /EKSGetTokenAuth$/,
    problem:
      'everybody who runs "aws eks get-token --role-arn" for this role has that name, so you share one database user and one password',
  },
  {
    // The number is the time at which the AWS CLI assumed the role.
    pattern: /botocore-session-\d+$/,
    problem:
      'that name changes when your AWS session is renewed, and you then get another database user and cannot revoke this one: set role_session_name in your AWS profile',
  },
  {
    pattern: /^(masterclient|clusterUser)$/,
    problem:
      'everybody who uses a local account of AKS has that name, so you share one database user and one password',
  },
]

/** Returns a warning if the username is known to be shared or to change. */
export function warnOfUnsafeName(person: string): string | undefined {
  const unsafe = UNSAFE_NAMES.find(({ pattern }) => pattern.test(person))
  if (!unsafe) return undefined
  return `Kubernetes calls you ${JSON.stringify(person)}: ${unsafe.problem}. See "Names on EKS, GKE and AKS" in docs/people/teams.md`
}
