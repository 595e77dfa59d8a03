/** Checks a PostgreSQL connection service file in a Login's `spec.secret.data`. */
import { type Finding, finding } from '../../src/core/finding.ts'
import { percentEncode } from '../../src/core/template.ts'
import { hasPlaceholder } from '../shared/manifests/placeholder.ts'
import { quote } from '../shared/manifests/sentences.ts'
import type { DeclaredAccount } from './find-accounts.ts'
import type { LoginManifest } from './login-manifest.ts'

const SECTION = /^ *\[.+\] *$/m
const ENCODED_USER = /^ *user *= *\{username\} *$/m

/** Warns if {username} would percent-encode a username in a service file, because clients don't decode such a file. */
export function warnOfEncodedUsername(
  { data }: LoginManifest,
  accounts: readonly DeclaredAccount[],
): readonly Finding[] {
  const affected = accounts.find(
    ({ username }) => !hasPlaceholder(username) && percentEncode(username) !== username,
  )
  if (!affected) return []
  return Object.entries(data)
    .filter(([, template]) => SECTION.test(template) && ENCODED_USER.test(template))
    .map(([key]) =>
      finding(
        'EncodedUsername',
        `spec.secret.data[${quote(key)}] looks like a service file, but {username} percent-encodes ${quote(affected.username)}, so the server would reject it`,
        'use {rawUsername} instead',
      ),
    )
}
