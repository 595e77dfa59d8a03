import { textAt } from '../core/json.ts'
import { decodeData } from '../core/text.ts'
import type { Applied } from '../engines/applied.ts'
import type { Stored } from '../engines/engine.ts'
import { formats } from '../formats/index.ts'
import type { StoredSecret } from '../k8s/objects.ts'
import { ACCOUNT_LABEL, hasAccountLabel, usernameIn } from './account-secret.ts'
import { type Application, GROUP_LABEL, KIND_LABEL, NAME_LABEL } from './application.ts'
import { readDeclaration, recordIn } from './declared-by-secret.ts'
import { accountNameOf, credentialNamedBy, credentialOfSecret } from './naming.ts'
import { declarerOf } from './ownership.ts'
import { type AccountRecord, type HistoryEntry, type Origin, readRecord } from './record.ts'

/** What the API shows of an account Secret. It has neither the data nor the operators' labels. */
export interface CredentialView {
  readonly metadata: {
    readonly name: string
    readonly namespace: string
    readonly uid: string
    readonly resourceVersion: string
    readonly creationTimestamp: string | undefined
    readonly labels: Readonly<Record<string, string>>
  }
  readonly spec: {
    /** Only on a platform. */
    readonly application?: { readonly apiGroup: string; readonly kind: string; readonly name: string }
    readonly user: string
  }
  readonly status: {
    readonly password: { readonly origin: Origin; readonly at?: string; readonly by?: string }
    readonly history: readonly HistoryEntry[]
    readonly conditions?: readonly Applied[]
  }
}

/** `view` is for the caller, `stored` for asking the engine. */
export interface Credential {
  readonly view: CredentialView
  readonly stored: Stored
}

const HASHES = [...formats.values()].filter(({ storesPlaintext }) => !storesPlaintext)

export function credentialIn(secret: StoredSecret): Credential | undefined {
  const view = viewOf(secret)
  if (view === undefined) return undefined
  const { namespace = '', name: secretName, resourceVersion, annotations = {} } = secret.metadata
  const declared = declarerOf(secret) === 'secret' ? readDeclaration(secret) : undefined
  const value = decodeData(textAt(secret.data, declared?.ok ? declared.value.key : 'password')) ?? ''
  // A watch keeps this in memory. What operators report in annotations is short.
  const short = Object.fromEntries(Object.entries(annotations).filter(([, text]) => text.length <= 64))
  // A password that somebody chose may look like a hash. A generated one never does.
  const hashedAs =
    view.status.password.origin === 'Migrated'
      ? undefined
      : HASHES.find(({ canonical }) => canonical.test(value))?.name
  const at = view.status.password.at ?? ''
  const stored = {
    namespace,
    secretName,
    resourceVersion,
    username: view.spec.user,
    value,
    hashedAs,
    at,
    annotations: short,
    key: declared?.ok ? declared.value.key : 'password',
    isSelfDeclared: declared !== undefined,
    isRevoked: view.status.password.origin === 'Revoked',
  }
  return { view, stored }
}

export const withApplied = ({
  view,
  applied,
}: Credential & { readonly applied: Applied }): CredentialView => ({
  ...view,
  status: { ...view.status, conditions: [applied] },
})

/** The only labels that a Credential shows and that a selector may name. */
export const SHOWN_LABELS: readonly string[] = [GROUP_LABEL, KIND_LABEL, NAME_LABEL]

/** The selector for Secrets that may be account Secrets; `viewOf` decides. */
export const ACCOUNT_SELECTOR = `${ACCOUNT_LABEL}=true`

/** Undefined if this is not an account Secret. Only the Secret is read, so a broken definition hides nothing. */
export function viewOf(secret: StoredSecret): CredentialView | undefined {
  const { namespace = '', uid, resourceVersion, creationTimestamp } = secret.metadata
  const name = credentialNamedBy(secret.metadata.name)
  const account = hasAccountLabel(secret) ? accountIn(secret) : undefined
  if (name === undefined || account === undefined) return undefined

  const { user, application: app, record } = account
  // If somebody else has replaced or removed the value, the history is about an earlier one.
  const isReplaced = !app && record.origin !== readRecord(secret.metadata.annotations)?.origin
  const newest = isReplaced ? undefined : record.history[0]
  const labels = app ? { [GROUP_LABEL]: app.group, [KIND_LABEL]: app.kind, [NAME_LABEL]: app.name } : {}
  return {
    metadata: { name, namespace, uid, resourceVersion, creationTimestamp, labels },
    spec: { ...(app && { application: { apiGroup: app.group, kind: app.kind, name: app.name } }), user },
    status: {
      password: { origin: record.origin, ...(newest && { at: newest.at, by: newest.by }) },
      history: record.history,
    },
  }
}

function accountIn(
  secret: StoredSecret,
): { user: string; record: AccountRecord; application?: Application | undefined } | undefined {
  const declarer = declarerOf(secret)
  if (declarer === 'secret') {
    const declared = readDeclaration(secret)
    return declared.ok
      ? { user: declared.value.username, record: recordIn(secret, declared.value) }
      : undefined
  }
  const record = readRecord(secret.metadata.annotations)
  const user = usernameIn(secret)
  if (record === undefined || user === undefined) return undefined
  const application = applicationIn(secret.metadata)
  const name = credentialOfSecret(secret.metadata.name)
  const fitsItsName =
    application && accountNameOf(user) === name?.account && name.release.endsWith(application.name)
  return declarer === 'template' || fitsItsName ? { user, record, application } : undefined
}

function applicationIn(metadata: StoredSecret['metadata']): Application | undefined {
  const group = textAt(metadata.labels, GROUP_LABEL)
  const kind = textAt(metadata.labels, KIND_LABEL)
  const name = textAt(metadata.labels, NAME_LABEL)
  if (group === undefined || kind === undefined || name === undefined) return undefined
  return { group, kind, name }
}
