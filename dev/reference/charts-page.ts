/** The table and the recipes of examples/helm-charts/README.md, from cli/shared/charts. The rest of that page is written manually. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Document, isCollection, isPair, visit } from 'yaml'
import type { Chart, Recipe, SavedPassword } from '../../cli/shared/charts/chart.ts'
import { CHARTS } from '../../cli/shared/charts/charts.ts'
import { describeOverride } from '../../cli/shared/charts/saved-password.ts'
import { isObject, type Json } from '../../src/core/json.ts'
import { anchorOf, code, listOf, table } from './markdown.ts'

export const CHARTS_PAGE = 'examples/helm-charts/README.md'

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
    `The chart takes the variable ${code(variable)} from a ConfigMap, which requires [a patch](../../docs/applications/logins-and-rotation.md#read-the-username-from-the-secret):`,
    sample('charts-patch', { patches }),
  ]
}

function recipeBlocks(recipe: Recipe): readonly string[] {
  const { example, credentials, secretData, usernamePatch } = recipe
  const forLogin = secretData && [
    'The chart needs an additional key in the Secret. Add it to the Login:',
    sample('charts-secret', { spec: { secret: { data: secretData } } }),
  ]
  return [
    ...(forLogin ?? []),
    sample('charts-values', merge(example, credentials(SECRET))),
    ...(usernamePatch ? patchBlocks(usernamePatch) : []),
  ]
}

const SAVING_LINK = '../../docs/applications/rotation-problems.md#the-application-saves-the-password'

const describePlace = ({ place }: SavedPassword): string => (place.includes(' ') ? place : code(place))

function describeSaving(title: string, saved: SavedPassword): string {
  const saves = `${title} [saves its password](${SAVING_LINK}) in ${describePlace(saved)} at the first start.`
  if (saved.overrides.length === 0)
    return `${saves} The image has no setting that replaces it. **Do not rotate its Login.** \`mintonce import\` leaves its user alone.`
  const settings = saved.overrides.map((override) => describeOverride(override, code))
  return `${saves} **A rotation locks it out** unless you set ${listOf(settings, 'conjunction')}.`
}

const sectionOf = ({ title, recipe, savedPassword, notes = [] }: Chart): readonly string[] => [
  `### ${title}`,
  ...(recipe ? recipeBlocks(recipe) : []),
  ...(savedPassword ? [describeSaving(title, savedPassword)] : []),
  ...notes,
]

/** These charts share one section, because only the file that holds the password differs. */
const UNROTATABLE = CHARTS.filter(
  (chart): chart is Chart & { readonly savedPassword: SavedPassword } =>
    !chart.recipe && !chart.notes && chart.savedPassword?.overrides.length === 0,
)
const UNROTATABLE_TITLE = listOf(
  UNROTATABLE.map(({ title }) => title),
  'conjunction',
)

const isUnrotatable = (chart: Chart): boolean => UNROTATABLE.some((each) => each === chart)

function unrotatableSection(): readonly string[] {
  const places = UNROTATABLE.map(({ title, savedPassword }) => `${title} in ${describePlace(savedPassword)}`)
  return [
    `### ${UNROTATABLE_TITLE}`,
    `These applications [save their password](${SAVING_LINK}) at the first start: ${listOf(places, 'conjunction')}. Their images have no setting that replaces it. **Do not rotate their Logins.** \`mintonce import\` leaves their users alone.`,
  ]
}

/** The shared section takes the place of its first chart. */
function blocksOf(chart: Chart): readonly string[] {
  if (!isUnrotatable(chart)) return sectionOf(chart)
  return chart === UNROTATABLE[0] ? unrotatableSection() : []
}

export function chartsPage(): string {
  const current = readFileSync(join(import.meta.dirname, '../..', CHARTS_PAGE), 'utf8')
  const [introduction = ''] = current.split(RECIPES_HEADING)
  const overview = table(
    ['Chart', 'Source', 'Version', 'A rotation causes'],
    CHARTS.map((chart) => [
      `[${chart.title}](#${anchorOf(isUnrotatable(chart) ? UNROTATABLE_TITLE : chart.title)})`,
      chart.source,
      chart.version,
      chart.rotation,
    ]),
  )
  const notice =
    '<!-- Do not edit: "npm run docs:reference" generates this section and the table above from cli/shared/charts. -->'
  const recipes = [RECIPES_HEADING, notice, ...CHARTS.flatMap(blocksOf)]
  return `${introduction.replace(TABLE, () => overview)}${recipes.join('\n\n')}\n`
}
