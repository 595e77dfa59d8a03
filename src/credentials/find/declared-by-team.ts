/** A team Secret declares one account per member. The member's Secret is created when they first mint a password. */
import { textAt } from '../../core/json.ts'
import { ACCOUNT_LABEL, ACCOUNT_SET_LABEL, SLOT_HOLDER_LABEL, TEAM_LABEL } from '../../core/labels.ts'
import { toStoredPerson } from '../../core/person-names.ts'
import { fail, ok, type Result } from '../../core/result.ts'
import { encodeData } from '../../core/text.ts'
import { formats } from '../../formats/index.ts'
import type { Secret } from '../../k8s/objects.ts'
import type { Account } from '../account.ts'
import { regardingSecret } from '../events.ts'
import { BASIC_AUTH, type ExistingSecret } from '../secret/account-secret.ts'
import { ADDRESS } from '../secret/address.ts'
import { MAX_TTL } from '../secret/expiry-time.ts'
import { FORMAT } from '../secret/ownership.ts'
import { REQUIRE_REASON } from '../secret/reason.ts'
import { readRecord, writeRecord } from '../secret/record.ts'
import { TLS_CA, TLS_MODE } from '../secret/tls.ts'
import type { Member } from '../team/member.ts'
import { nameSlotHolder, teamCredential } from '../team/names.ts'
import { PERSON, TEAM_FORMAT } from '../team/secrets.ts'

/** The annotations that each write copies from the team's Secret to the person's. */
const FOLLOWS_TEAM: readonly string[] = [MAX_TTL, REQUIRE_REASON, ADDRESS, TLS_MODE, TLS_CA]

export function declaredByTeam(member: Member, isRevoke: boolean): Result<Account> {
  const { team, teamSecret, username, secret } = member
  const name = teamCredential(team)
  const { annotations } = teamSecret.metadata
  const format = formats.get(textAt(annotations, TEAM_FORMAT) ?? '')
  if (!format || format.storesPlaintext) return rejectEdited(name, TEAM_FORMAT)
  // Kubernetes cannot tell who has left a group, so only expiry removes their access.
  if (!isRevoke && textAt(annotations, MAX_TTL) === undefined) return rejectEdited(name, MAX_TTL)
  if (!isRevoke && teamSecret.metadata.deletionTimestamp !== undefined)
    return fail({ reason: 'secret_terminating', name, secret: teamSecret.metadata.name })

  const declared = declarePerson(member, format.name)
  return ok({
    key: 'password',
    username,
    isHtpasswd: false,
    format,
    member,
    declaration: regardingSecret(teamSecret.metadata),
    existing: toExisting(member),
    secretWith: (stored, record) => ({
      ...declared,
      metadata: {
        ...declared.metadata,
        annotations: { ...declared.metadata.annotations, ...writeRecord(record) },
      },
      data: { ...secret?.data, username: encodeData(username), password: encodeData(stored) },
    }),
    warnings: [],
  })
}

/**
 * Rejects a request to mint a member's account by its own name. The database would attribute the activity to the wrong
 * person.
 */
export function rejectMintByOwnName(name: string, team: string): Result<never> {
  const message = `this is a person's account in the team ${team}, and nobody can mint it by this name: to get your own password, mint ${team}`
  return fail({ reason: 'account_invalid', name, causes: [{ reason: 'FieldValueInvalid', message }] })
}

function rejectEdited(name: string, annotation: string): Result<never> {
  const message = `the annotation ${annotation} of the team's Secret is missing or wrong: the operator restores it, so check that it runs with "mintonce doctor"`
  return fail({ reason: 'account_invalid', name, causes: [{ reason: 'FieldValueInvalid', message }] })
}

function toExisting({ secret }: Member): ExistingSecret {
  if (!secret) return { is: 'absent' }
  const record = readRecord(secret.metadata.annotations) ?? { origin: 'NotIssued', history: [] }
  return { is: 'ours', secret, record }
}

/**
 * Returns the person's Secret with the labels and annotations that declare the account. Everything else in it is kept.
 */
function declarePerson(
  { team, teamSecret, person, slot, secretName, secret }: Member,
  format: string,
): Secret {
  const { namespace = '', annotations: ofTeam = {} } = teamSecret.metadata
  const kept = Object.entries(secret?.metadata.annotations ?? {}).filter(
    ([key]) => !FOLLOWS_TEAM.includes(key),
  )
  const copied = Object.entries(ofTeam).filter(([key]) => FOLLOWS_TEAM.includes(key))
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    type: BASIC_AUTH,
    ...secret,
    metadata: {
      ...secret?.metadata,
      namespace,
      name: secretName,
      labels: {
        ...secret?.metadata.labels,
        [ACCOUNT_LABEL]: 'true',
        [ACCOUNT_SET_LABEL]: team.set,
        [TEAM_LABEL]: team.name,
        ...(slot && { [SLOT_HOLDER_LABEL]: nameSlotHolder(team, person) }),
      },
      annotations: {
        ...Object.fromEntries([...kept, ...copied]),
        [FORMAT]: format,
        [PERSON]: toStoredPerson(person, slot),
      },
    },
  }
}
