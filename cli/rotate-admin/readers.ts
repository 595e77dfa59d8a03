/** Checks, before anything changes, that every AccountSet that uses the admin Secret can follow the rotation. */

import { readEndpoint } from '../../controllers/databases/admin-secret/endpoint.ts'
import { EndpointError } from '../../controllers/databases/admin-secret/endpoint-error.ts'
import type { Endpoint } from '../../controllers/databases/endpoint.ts'
import { nameOf } from '../../controllers/databases/errors.ts'
import { listPasswords } from '../../controllers/databases/passwords.ts'
import type { AccountSet } from '../../src/k8s/crds/account-set.ts'
import type { Secret } from '../../src/k8s/objects.ts'
import { RotationError } from './error.ts'

/** The Secret before, during and after the rotation. */
export interface Preview {
  readonly before: Secret
  readonly staged: Secret
  readonly promoted: Secret
  readonly password: string
}

export interface Follower extends Pick<Endpoint, 'replicas'> {
  readonly name: string
}

const describeUser = (endpoint: Endpoint): string =>
  `${JSON.stringify(endpoint.username)} on ${nameOf(endpoint)}`

/**
 * Reads the endpoint as the operator would for this AccountSet. Undefined if it cannot use the Secret. TLS is ignored,
 * because it has no bearing on which password is read.
 */
function readAs({ metadata, spec }: AccountSet, secret: Secret): Endpoint | undefined {
  try {
    return readEndpoint({ metadata, spec: { server: { ...spec.server, tls: { mode: 'disable' } } } }, secret)
  } catch (error) {
    if (error instanceof EndpointError) return undefined
    throw error
  }
}

/** Of the AccountSets that reference the Secret (`readers`), returns those that get the new password. */
export function checkReaders(
  readers: readonly AccountSet[],
  rotated: Endpoint,
  preview: Preview,
): readonly Follower[] {
  const secretName = `Secret "${preview.before.metadata.name}"`
  const followers: Follower[] = []
  for (const set of readers) {
    const before = readAs(set, preview.before)
    if (before === undefined) continue
    const name = `AccountSet "${set.metadata.name}"`
    const [staged, promoted] = [readAs(set, preview.staged), readAs(set, preview.promoted)]

    if (describeUser(before) === describeUser(rotated)) {
      const follows = [staged, promoted].every(
        (each) => each?.username === rotated.username && listPasswords(each).includes(preview.password),
      )
      if (!follows)
        throw new RotationError(
          `${name} would not find the new password in ${secretName}. Name one key for this user in spec.server.adminSecretKeys.password, and the user in spec.server.adminUser`,
        )
      followers.push({ name: set.metadata.name, replicas: before.replicas })
    } else if (!listPasswords(before).every((each) => promoted && listPasswords(promoted).includes(each))) {
      throw new RotationError(
        `${name} uses the same password of ${secretName} for ${describeUser(before)}, not for ${describeUser(rotated)}, and would be locked out. Give it its own Secret, or the same host and port if it is the same server`,
      )
    }
  }
  return followers
}
