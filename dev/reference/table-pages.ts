/** The pages that are not about one kind. */
import { CAUSES } from '../../cli/conversion/skip-causes.ts'
import { fieldsOf, fieldTable } from './fields.ts'
import { code, fromPlainText, type Page, table, tableByName } from './markdown.ts'
import { KINDS } from './schemas.ts'
import { EVENTS } from './tables/events.ts'
import { FAILURE_CODES } from './tables/failure-codes.ts'
import { LOG_EVENTS } from './tables/log-events.ts'
import { LABELS, METRICS, type Metric } from './tables/metrics.ts'
import { ANCHOR_REASONS } from './tables/trust-anchor.ts'

const failureCodes: Page = {
  file: 'failure-codes.md',
  title: 'Failure codes',
  subject: 'the failure codes of the API, and the fields of an error',
  sources: ['dev/reference/tables/failure-codes.ts', KINDS.Status.source],
  blocks: [
    'An error of the API has its failure code in `details.causes[0].reason`. See [Errors](api.md#errors) for how to handle it in a program.',
    '## The password may have been replaced',
    tableByName(['failure code', 'why the outcome is unknown'], FAILURE_CODES.unknown),
    '## Nothing was stored',
    '### The request or the caller was rejected',
    'With `422`, a code that starts with `FieldValue` means that a field is invalid. With `409`, it means that a precondition has failed. Each problem has its own entry in `causes`.',
    tableByName(['failure code', 'why nothing was stored'], FAILURE_CODES.request),
    '### The account could not be changed',
    tableByName(['failure code', 'why nothing was stored'], FAILURE_CODES.account),
    '### The mint service or Kubernetes has failed',
    tableByName(['failure code', 'why nothing was stored'], FAILURE_CODES.trouble),
    '### Only on a platform',
    "An ordinary cluster never returns these codes. They come from accounts that [a platform's definitions](../mint-service/declaring-accounts.md) declare.",
    tableByName(['failure code', 'why nothing was stored'], FAILURE_CODES.platform),
    '## The fields of an error',
    fromPlainText(KINDS.Status.schema.description ?? ''),
    fieldTable(fieldsOf(KINDS.Status.schema)),
  ],
}

const EVENT_COLUMNS = ['reason', 'type', 'meaning']

const events: Page = {
  file: 'events.md',
  title: 'Events',
  subject: 'the reasons of the Kubernetes Events that the mint service and the controllers emit',
  sources: ['dev/reference/tables/events.ts'],
  blocks: [
    'Every Event has the `reportingComponent` `credentials.cozystack.io/mintonce`.',
    '## Minting and revoking',
    tableByName(EVENT_COLUMNS, EVENTS.credential),
    '## Logins',
    tableByName(EVENT_COLUMNS, EVENTS.login),
    "A new [reason of a Login's condition](login.md#conditions) is an Event too, if it may need your attention.",
    '## AccountSets',
    tableByName(EVENT_COLUMNS, EVENTS.accountSet),
    'Each new [reason of the condition `Ready`](accountset.md#reasons) is an Event too, except `UserPending`.',
    '## Only on a platform',
    '### Account Secrets',
    'These are about the Secrets that [follow their releases](../mint-service/gitops-and-webhooks.md).',
    tableByName([...EVENT_COLUMNS, 'what to do'], EVENTS.sync),
    '### Publishing CAs',
    tableByName(EVENT_COLUMNS, EVENTS.trustAnchor),
    'A CA that a label or a name declares has no status. An Event reports its result instead, as `CACert` followed by [the reason](platform-reasons.md#why-a-ca-is-not-published).',
    '### Converting',
    tableByName(EVENT_COLUMNS, EVENTS.conversion),
  ],
}

const LOG_COLUMNS = ['event', 'level', 'meaning']

const logEvents: Page = {
  file: 'log-events.md',
  title: 'Log events',
  subject: 'every event in [the log](../operations/troubleshooting.md#logging), with its level',
  sources: ['dev/reference/tables/log-events.ts'],
  blocks: [
    'Each line of [the log](../operations/troubleshooting.md#logging) has one of these names in its field `event`.',
    '## What happened to passwords',
    tableByName(LOG_COLUMNS, LOG_EVENTS.passwords),
    '## Normal operation',
    tableByName(LOG_COLUMNS, LOG_EVENTS.normal),
    '## Problems',
    tableByName(LOG_COLUMNS, LOG_EVENTS.problems),
    '## Only on a platform',
    '### Account Secrets',
    tableByName(LOG_COLUMNS, LOG_EVENTS.sync),
    '### Publishing CAs',
    tableByName(LOG_COLUMNS, LOG_EVENTS.trustAnchor),
    '### Converting',
    tableByName(LOG_COLUMNS, LOG_EVENTS.conversion),
  ],
}

function metricTable(metrics: Readonly<Record<string, Metric>>): string {
  const rows = Object.entries(metrics).map(([name, { type, labels = [], meaning }]) => [
    code(name),
    type,
    labels.map(code).join(', ') || 'none',
    meaning,
  ])
  return table(['metric', 'type', 'labels', 'meaning'], rows)
}

const metrics: Page = {
  file: 'metrics.md',
  title: 'Metrics',
  subject: 'the metrics of the mint service and the controllers, with their labels',
  sources: ['dev/reference/tables/metrics.ts'],
  blocks: [
    "Each program also serves Node's usual metrics, `process_*` and `nodejs_*`. See [Monitoring](../operations/troubleshooting.md#monitoring) for the endpoints, and [Alerts](alerts.md) for the rules that use these metrics.",
    '## Mint service',
    metricTable(METRICS.server),
    tableByName(['label', 'values'], LABELS),
    '## Login controller',
    metricTable(METRICS.loginController),
    '## AccountSet operator',
    metricTable(METRICS.operator),
  ],
}

const causeRows = Object.entries(CAUSES).map(([cause, { what, hint }]) => [
  code(cause),
  fromPlainText(what),
  fromPlainText(hint),
])

const platformReasons: Page = {
  file: 'platform-reasons.md',
  title: 'Platform reasons',
  subject: 'why a CA is not published, and why a conversion has left something out',
  sources: ['dev/reference/tables/trust-anchor.ts', 'cli/conversion/skip-causes.ts'],
  blocks: [
    '## Why a CA is not published',
    "A [TenantProjection's](../platform/publishing-ca-certificates.md) condition `Ready` has one of these reasons.",
    tableByName(['reason', 'meaning', 'what to do'], ANCHOR_REASONS),
    '## Why a conversion leaves something out',
    '[A conversion](../platform/converting-applications.md) prints each cause with these words.',
    table(['cause', 'meaning', 'what to do'], causeRows),
  ],
}

export const TABLE_PAGES = [failureCodes, events, logEvents, metrics, platformReasons]
