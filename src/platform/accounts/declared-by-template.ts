/**
 * Accounts of Cozystack 1.8 and later. The Cozystack controller writes the same Secrets, so minting writes exactly what
 * the controller would. The controller remains responsible for seeding, deletion and the template status.
 */
import { at, isObject, own, textAt } from '../../core/json.ts'
import { ACCOUNT_LABEL } from '../../core/labels.ts'
import { fail, ok, type Result } from '../../core/result.ts'
import { encodeData } from '../../core/text.ts'
import type { Account } from '../../credentials/account.ts'
import { SECRET_SUFFIX } from '../../credentials/naming.ts'
import {
  BASIC_AUTH,
  type ExistingSecret,
  hasAccountLabel,
  readUsername,
} from '../../credentials/secret/account-secret.ts'
import { readApplication } from '../../credentials/secret/application.ts'
import { FORMAT, isHelmRelease, isTemplate, listOwners } from '../../credentials/secret/ownership.ts'
import { readRecord, writeTemplateRecord } from '../../credentials/secret/record.ts'
import { usernameProblem } from '../../definitions/rules.ts'
import { formats } from '../../formats/index.ts'
import type { CredentialTemplate, HelmRelease, ObjectMeta, StoredSecret } from '../../k8s/objects.ts'
import { TEMPLATE_KIND } from '../../k8s/resource.ts'
import { suspensionWarnings } from './declared-by-definition.ts'
import { regardingApplication } from './regarding.ts'
import { withoutReleaseMarks } from './release-secret.ts'

/** Whether an object store issues the account's keys. The Secret then has only a copy, and replacing it revokes nothing. */
export const hasIssuedKeys = ({ spec }: CredentialTemplate): boolean => Boolean(own(spec, 'bucketAccess'))

/**
 * Returns the account that a CredentialTemplate declares. `named` is the HelmRelease that the Credential's name starts
 * with.
 */
export function declaredByTemplate(
  template: CredentialTemplate,
  secret: StoredSecret | undefined,
  named: HelmRelease | undefined,
): Result<Account> {
  const { metadata, spec } = template
  const { name, namespace = '', uid } = metadata
  const reject = (problem: string) =>
    fail({
      reason: 'account_invalid',
      name,
      causes: [{ reason: 'FieldValueInvalid', message: `CredentialTemplate "${name}": ${problem}` }],
    })
  const username = textAt(spec, 'username') ?? ''
  const format = formats.get(textAt(spec, 'format', 'name') ?? '')
  if (hasIssuedKeys(template))
    return reject("spec.bucketAccess: an object store issues these keys; use the platform's own API")
  if (!format) return reject("spec.format.name is not a built-in format; use the platform's own API")
  if (usernameProblem(username)) return reject(`spec.username ${usernameProblem(username)}`)
  if (metadata.deletionTimestamp)
    return fail({ reason: 'credential_not_found', name, why: 'its CredentialTemplate is being deleted' })

  const release =
    named?.metadata.name === textAt(metadata.annotations, 'meta.helm.sh/release-name') ? named : undefined
  if (release?.metadata.deletionTimestamp)
    return fail({ reason: 'release_terminating', name, release: release.metadata.name })
  const application = release && readApplication(release)
  return ok({
    username,
    format,
    valuesPath: textAt(spec, 'valuesPath') || undefined,
    application,
    declaration: { ...TEMPLATE_KIND, namespace, name, uid },
    regarding: application && regardingApplication(application, release),
    existing: classifyTemplateSecret(secret, username, uid),
    key: 'password',
    secretWith: (stored, record) => ({
      ...secret,
      apiVersion: 'v1',
      kind: 'Secret',
      type: BASIC_AUTH,
      metadata: buildTemplatedMetadata(
        template,
        secret?.metadata ?? { name: `${name}${SECRET_SUFFIX}`, namespace },
        {
          [FORMAT]: format.name,
          ...writeTemplateRecord(record),
        },
      ),
      data: { ...secret?.data, username: encodeData(username), password: encodeData(stored) },
    }),
    warnings: release ? suspensionWarnings(release) : [],
  })
}

/**
 * Classifies the Secret of a template as absent, ours or foreign. It is never a leftover, because deleting one of these
 * Secrets would conflict with the Cozystack controller.
 */
function classifyTemplateSecret(
  secret: StoredSecret | undefined,
  username: string,
  templateUid: string,
): ExistingSecret {
  if (secret === undefined) return { is: 'absent' }
  const foreign = (why: string): ExistingSecret => ({
    is: 'foreign',
    secret,
    why,
    advice: 'its owner or an administrator has to remove it',
  })
  const controller = listOwners(secret.metadata).find((owner) => owner.controller === true)
  if (controller && controller.uid !== templateUid) {
    return foreign(
      `it is controlled by ${controller.kind} ${JSON.stringify(controller.name)} with UID ${controller.uid}`,
    )
  }
  if (secret.type !== BASIC_AUTH) return foreign(`its type is not ${BASIC_AUTH}, and a type cannot change`)
  if (!controller && !hasAccountLabel(secret)) return foreign(`it lacks the label ${ACCOUNT_LABEL}`)
  if (!controller && readUsername(secret) !== username) return foreign('it holds another username')
  return {
    is: 'ours',
    secret,
    record: readRecord(secret.metadata.annotations) ?? { origin: 'NotIssued', history: [] },
  }
}

function buildTemplatedMetadata(
  { metadata: { name, uid }, spec }: CredentialTemplate,
  current: ObjectMeta,
  annotations: Readonly<Record<string, string>>,
): ObjectMeta {
  const labels = at(spec, 'secret', 'labels')
  return {
    ...current,
    labels: {
      ...current.labels,
      ...(isObject(labels) ? (labels as Record<string, string>) : {}),
      [ACCOUNT_LABEL]: 'true',
    },
    annotations: { ...withoutReleaseMarks(current.annotations), ...annotations },
    ownerReferences: [
      ...listOwners(current).filter((owner) => !isHelmRelease(owner) && !isTemplate(owner)),
      { ...TEMPLATE_KIND, name, uid, controller: true, blockOwnerDeletion: true },
    ],
  }
}
