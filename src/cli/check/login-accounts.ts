/** What the input says about the accounts of a Login. */
import { textAt } from '../../core/json.ts'
import { ADDRESS } from '../../credentials/address.ts'
import { SECRET_SUFFIX } from '../../credentials/naming.ts'
import { declaredPlace } from '../../credentials/origin.ts'
import { FORMAT } from '../../credentials/ownership.ts'
import type { Located } from './entry.ts'
import type { Input } from './input.ts'
import type { LoginManifest } from './login-manifest.ts'
import { toSecret } from './secret-manifest.ts'

export interface Account {
  /** If the Secret is not in the input, the Credential's name stands in: two accounts seldom share a user. */
  readonly username: string
  readonly format: string | undefined
  readonly address?: string | undefined
  /** The fields that give its password to a role in PostgreSQL. */
  readonly roles: readonly Located[]
}

export const findAccounts = (
  { accounts, accountNamespace }: LoginManifest,
  input: Input,
): readonly Account[] =>
  accounts.map((name) => {
    const secret = input.secrets(name + SECRET_SUFFIX, accountNamespace, 1)[0]?.object
    const references = input.references(name + SECRET_SUFFIX, accountNamespace)
    const roles = references.filter(({ postgres }) => postgres)
    return {
      username: (secret && declaredPlace(toSecret(secret)).username) || roles[0]?.username || name,
      format: textAt(secret, 'metadata', 'annotations', FORMAT),
      address: textAt(secret, 'metadata', 'annotations', ADDRESS),
      roles,
    }
  })
