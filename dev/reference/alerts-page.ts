/** The page about the alerts that deploy/monitoring and knative/monitoring install. */
import { readFileSync } from 'node:fs'
import { parse } from 'yaml'
import { code, type Page, table } from './markdown.ts'
import { ALERT_CONDITIONS } from './tables/alerts.ts'

interface Rule {
  readonly alert: string
  readonly for?: string
  readonly labels: { readonly severity: string }
}

const COMMON_FILE = 'deploy/monitoring/common/alerts.yaml'
const SERVICE_FILE = 'deploy/monitoring/alerts.patch.yaml'
const KNATIVE_FILE = 'knative/monitoring/alerts.patch.yaml'
const CONDITIONS_FILE = 'dev/reference/tables/alerts.ts'

const readYaml = (file: string) => parse(readFileSync(new URL(`../../${file}`, import.meta.url), 'utf8'))

/** The rules of the group that a patch adds. */
const readAddedRules = (file: string): readonly Rule[] => readYaml(file)[0].value.rules

const COMMON_GROUPS: readonly { readonly rules: readonly Rule[] }[] = readYaml(COMMON_FILE).spec.groups
const SERVICE_RULES = readAddedRules(SERVICE_FILE)
const KNATIVE_RULES = readAddedRules(KNATIVE_FILE)

const namesOf = (rules: readonly Rule[]): string => rules.map(({ alert }) => code(alert)).join(', ')

export const ALERT_RULES = [
  ...SERVICE_RULES,
  ...COMMON_GROUPS.flatMap(({ rules }) => rules),
  ...KNATIVE_RULES,
]

function rowOf({ alert, for: duration = '0m', labels }: Rule): readonly string[] {
  const condition = ALERT_CONDITIONS[alert]
  if (condition === undefined) throw new Error(`describe ${alert} in ${CONDITIONS_FILE}`)
  return [code(alert), code(labels.severity), code(duration), condition]
}

export const ALERTS_PAGE: Page = {
  file: 'alerts.md',
  title: 'Alerts',
  subject: 'the Prometheus alerts, with their severities and conditions',
  sources: [SERVICE_FILE, COMMON_FILE, KNATIVE_FILE, CONDITIONS_FILE, 'dev/reference/alerts-page.ts'],
  blocks: [
    'An alert fires once its condition has been true for the given duration. Its description tells you what to do. See [Monitoring](../operations/troubleshooting.md#alerts-and-dashboard) for how to install the alerts.',
    table(['alert', 'severity', 'duration', 'condition'], ALERT_RULES.map(rowOf)),
    `[On Knative](../mint-service/running-on-knative.md#in-production), ${namesOf(KNATIVE_RULES)} replaces the alerts of the mint service: ${namesOf(SERVICE_RULES)}.`,
    '## Controller readiness',
    'To detect dead connections, the controllers ask the API server to close each watch after 25 seconds. If a watch stays silent for 35 seconds, the controller logs `watch_failed`, and is not ready until a new watch delivers an event or closes on time. The watch on Credentials stays open instead, and the same limit applies to the time between [its heartbeats](api.md#watches).',
    'The Login controller is not ready for a minute after its watch on Credentials is rejected with `429`, because it then notices revocations late. See [Sizing](performance.md#sizing).',
  ],
}
