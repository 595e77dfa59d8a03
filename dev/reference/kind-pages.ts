/** A page for each kind: its fields, and the reasons of its conditions. */
import { readFileSync } from 'node:fs'
import { REASONS } from '../../controllers/logins/status.ts'
import { childrenOf, fieldSections, fieldsOf, fieldTable, withoutRepeat } from './fields.ts'
import { code, fromPlainText, listOf, type Page, tableByName } from './markdown.ts'
import { KINDS, type Kind } from './schemas.ts'
import { ACCOUNT_SET_REASONS } from './tables/account-set.ts'
import { APPLIED_REASONS } from './tables/credential.ts'
import { DEGRADED_REASONS, LOGIN_CONDITIONS, READY_REASONS, ROTATABLE_REASONS } from './tables/login.ts'

const CRD_VERSION = 'Its `apiVersion` is `delivery.credentials.cozystack.io/v1alpha1`.'
const API_VERSION =
  'Its `apiVersion` is `credentials.cozystack.io/v1alpha1`, unless [a setting](configuration.md#server) gives the API another group.'
const REQUIRED = 'A field that is marked *required* must be present whenever its parent object is.'

const describe = ({ schema }: Kind): string => fromPlainText(schema.description ?? '')

/** Samples and prose, which are easier to edit as Markdown. Their links start from docs/reference. */
const readSections = (source: string): readonly string[] =>
  readFileSync(new URL(`../../${source}`, import.meta.url), 'utf8')
    .trim()
    .split('\n\n')

const ACCOUNT_SET_SECTIONS = 'dev/reference/sections/account-set.md'
const LOGIN_SECTIONS = 'dev/reference/sections/login.md'

const accountSet: Page = {
  file: 'accountset.md',
  title: 'AccountSet',
  subject: 'the fields of an AccountSet, the reasons of its conditions, and the keys of its admin Secret',
  sources: [KINDS.AccountSet.source, 'dev/reference/tables/account-set.ts', ACCOUNT_SET_SECTIONS],
  blocks: [
    describe(KINDS.AccountSet),
    `${CRD_VERSION} ${REQUIRED}`,
    ...fieldSections(KINDS.AccountSet.schema),
    '## Reasons',
    'The condition `Ready` has one of these reasons. `UserFailed` also sets the condition `Stalled`.',
    tableByName(['reason', 'meaning'], ACCOUNT_SET_REASONS),
    ...readSections(ACCOUNT_SET_SECTIONS),
  ],
}

const stallingReasons = Object.entries(REASONS)
  .filter(([, state]) => state === 'stalled')
  .map(([reason]) => code(reason))

const login: Page = {
  file: 'login.md',
  title: 'Login',
  subject: 'the fields of a Login, its conditions, and what to do for each reason',
  sources: [KINDS.Login.source, 'dev/reference/tables/login.ts', LOGIN_SECTIONS],
  blocks: [
    describe(KINDS.Login),
    `${CRD_VERSION} ${REQUIRED}`,
    ...fieldSections(KINDS.Login.schema),
    '## Conditions',
    tableByName(['condition', 'meaning'], LOGIN_CONDITIONS),
    '### Reasons of Ready',
    `${listOf(stallingReasons, 'conjunction')} also set the condition \`Stalled\`.`,
    tableByName(['reason', 'meaning', 'what to do'], READY_REASONS),
    '### Reasons of Rotatable',
    'A blocking problem sets the condition to `False`. Any other problem is a warning and sets it to `Unknown`. [Some that would block are only warnings](../applications/rotation-problems.md#pre-rotation-checks) if the workload has survived an earlier rotation.',
    tableByName(['reason', 'finding', 'blocks', 'what to do'], ROTATABLE_REASONS),
    '### Reasons of Degraded',
    tableByName(['reason', 'meaning', 'what to do'], DEGRADED_REASONS),
    ...readSections(LOGIN_SECTIONS),
  ],
}

/** The entries of `items` are Credentials, which the page has described already. */
const listFields = childrenOf(KINDS.CredentialList.schema).flatMap((field) =>
  field.path === 'items' ? [field] : [field, ...fieldsOf(field.schema, field.path)],
)

const credential: Page = {
  file: 'credential.md',
  title: 'Credential',
  subject: 'the fields of a Credential, and the reasons of its condition `Applied`',
  sources: [KINDS.Credential.source, 'dev/reference/tables/credential.ts'],
  blocks: [
    describe(KINDS.Credential),
    `${API_VERSION} ${REQUIRED}`,
    ...fieldSections(KINDS.Credential.schema),
    '## The condition Applied',
    'The condition indicates [whether the new password works yet](../operations/troubleshooting.md#when-the-new-password-works).',
    tableByName(['reason', 'status', 'meaning'], APPLIED_REASONS),
    '## CredentialList',
    describe(KINDS.CredentialList),
    fieldTable(listFields),
  ],
}

const credentialRequest: Page = {
  file: 'credentialrequest.md',
  title: 'CredentialRequest',
  subject: 'the fields of a request to mint or revoke, and of its response',
  sources: [KINDS.CredentialRequest.source],
  blocks: [
    describe(KINDS.CredentialRequest),
    `${API_VERSION} ${REQUIRED}`,
    ...fieldSections(KINDS.CredentialRequest.schema),
  ],
}

const definitionSchema = withoutRepeat(
  KINDS.ApplicationDefinition.schema,
  'spec.credentials.accounts[].webhook.clientConfig',
  'spec.credentials.format.webhook.clientConfig',
)

const applicationDefinition: Page = {
  file: 'applicationdefinition.md',
  title: 'ApplicationDefinition',
  subject: "the fields that mintonce adds to a platform's definitions",
  sources: [KINDS.ApplicationDefinition.source],
  blocks: [
    `ApplicationDefinition is a kind of the platform, to which mintonce adds one field. An ordinary cluster does not need it. ${REQUIRED}`,
    ...fieldSections(definitionSchema),
  ],
}

export const KIND_PAGES = [accountSet, login, credential, credentialRequest, applicationDefinition]
