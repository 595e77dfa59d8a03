/** The table and the recipes of docs/applications/helm-charts.md, from src/cli/shared/charts. The rest of that page is written manually. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Document, isCollection, isPair, visit } from 'yaml'
import type { Chart, Recipe, SavedPassword } from '../../src/cli/shared/charts/chart.ts'
import { CHARTS } from '../../src/cli/shared/charts/charts.ts'
import { describeOverride } from '../../src/cli/shared/charts/saved-password.ts'
import { isObject, type Json } from '../../src/core/json.ts'
import { anchorOf, code, listOf, table } from './markdown.ts'

export const CHARTS_PAGE = 'docs/applications/helm-charts.md'

const SECRET = 'db-login'
const RECIPES_HEADING = '## The recipes'
const TABLE = /^\| Chart \|.*(\n\|.*)*/m

function merge(base: Json, added: Json): Json {
  const merged = { ...base }
  for (const [key, value] of Object.entries(added)) {
    const existing = merged[key]
    merged[key] = isObject(existing) && isObject(value) ? merge(existing, value) : value
  }
  return merged
}

function toYaml(value: Json): string {
  const document = new Document(value)
  visit(document, (_, node) => {
    if (
      isPair(node) &&
      isCollection(node.value) &&
      ['valueFrom', 'secretKeyRef', 'target'].includes(String(node.key))
    )
      node.value.flow = true
  })
  return document.toString({ lineWidth: 0, flowCollectionPadding: false })
}

const sample = (id: string, value: Json): string =>
  `<!-- sample #${id} -->\n\`\`\`yaml\n${toYaml(value)}\`\`\``

function patchBlocks({ variable, deployments }: NonNullable<Recipe['usernamePatch']>): readonly string[] {
  const valueFrom = { configMapKeyRef: null, secretKeyRef: { name: SECRET, key: 'username' } }
  const patches = deployments.map((name) => {
    const spec = { template: { spec: { containers: [{ name, env: [{ name: variable, valueFrom }] }] } } }
    const patch = toYaml({ apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name }, spec })
    return { target: { kind: 'Deployment', name }, patch }
  })
  return [
    `The chart takes the variable ${code(variable)} from a ConfigMap, which requires [a patch](rotation-problems.md#read-the-username-from-the-secret):`,
    sample('charts-patch', { patches }),
  ]
}

function recipeBlocks(recipe: Recipe): readonly string[] {
  const { example, credentials, secretData, usernamePatch, postRendererReason } = recipe
  const forLogin = secretData && [
    'The chart needs an additional key in the Secret. Add it to the Login:',
    sample('charts-secret', { spec: { secret: { data: secretData } } }),
  ]
  return [
    ...(forLogin ?? []),
    sample('charts-values', merge(example, credentials(SECRET))),
    ...(usernamePatch ? patchBlocks(usernamePatch) : []),
    ...(postRendererReason
      ? [`\`mintonce import\` uses a post-renderer for this chart, because ${postRendererReason}.`]
      : []),
  ]
}

function describeSaving(title: string, { place, overrides }: SavedPassword): string {
  const where = place.includes(' ') ? place : code(place)
  const saves = `${title} [saves its password](rotation-problems.md#the-application-saves-the-password) in ${where} at the first start.`
  if (overrides.length === 0)
    return `${saves} The image has no setting that replaces it. **Do not rotate its Login.** \`mintonce import\` leaves its user alone.`
  const settings = overrides.map((override) => describeOverride(override, code))
  return `${saves} **A rotation locks it out** unless you set ${listOf(settings, 'conjunction')}.`
}

const sectionOf = ({ title, recipe, savedPassword, notes = [] }: Chart): readonly string[] => [
  `### ${title}`,
  ...(recipe ? recipeBlocks(recipe) : []),
  ...(savedPassword ? [describeSaving(title, savedPassword)] : []),
  ...notes,
]

export function chartsPage(): string {
  const current = readFileSync(join(import.meta.dirname, '../..', CHARTS_PAGE), 'utf8')
  const [introduction = ''] = current.split(RECIPES_HEADING)
  const overview = table(
    ['Chart', 'Source', 'Version', 'A rotation causes'],
    CHARTS.map(({ title, source, version, rotation }) => [
      `[${title}](#${anchorOf(title)})`,
      source,
      version,
      rotation,
    ]),
  )
  const notice =
    '> `npm run docs:reference` generates this section and the table above from `src/cli/shared/charts`. Do not edit them.'
  const recipes = [RECIPES_HEADING, notice, ...CHARTS.flatMap(sectionOf)]
  return `${introduction.replace(TABLE, () => overview)}${recipes.join('\n\n')}\n`
}
