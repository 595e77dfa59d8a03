/** What must hold for every row of the table, because `import` applies its values to live releases. */
import { describe, expect, test } from 'vitest'
import { CHARTS } from '../../../../../cli/shared/charts/charts.ts'
import { isObject } from '../../../../../src/core/json.ts'

const recipes = CHARTS.flatMap(({ title, recipe, savedPassword }) =>
  recipe ? { title, savedPassword, ...recipe } : [],
)

/** Each value that is not a map, with its path. */
function leavesOf(value: unknown, path: readonly string[] = []): readonly (readonly [string, unknown])[] {
  if (!isObject(value)) return [[path.join('.'), value]]
  return Object.entries(value).flatMap(([key, child]) => leavesOf(child, [...path, key]))
}

const SELECTS_DATABASE =
  /(^|[._])(enabled?|type|vendor|port|database|coreDatabase|db_?name|name|schema)$|host|url/i
/** The name of a Secret, and the switch for using one. */
const SELECTS_SECRET = /secret(KeyRef)?\.(name|enabled)$/i

describe.for(recipes)('the credentials of $title', (recipe) => {
  const leaves = leavesOf(recipe.credentials('the-login'))
  const paths = leaves.map(([path]) => path)

  test('never enable, disable or move a database', () => {
    const variables = JSON.stringify(leaves).match(/\b[A-Z]+_\w+/g) ?? []
    const selecting = [...paths, ...variables].filter((path) => SELECTS_DATABASE.test(path))
    expect(selecting.filter((path) => !SELECTS_SECRET.test(path))).toEqual([])
    const reserved = [
      ...Object.keys(recipe.bundledIf ?? {}),
      ...leavesOf(recipe.example).map(([path]) => path),
    ]
    expect(paths.filter((path) => reserved.includes(path))).toEqual([])
  })

  test('declare each list and block of text, which Helm would replace', () => {
    const replaced = leaves.filter(([, value]) => Array.isArray(value) || String(value).includes('\n'))
    expect(recipe.requiresEmpty ?? []).toEqual(expect.arrayContaining(replaced.map(([path]) => path)))
  })

  test('reference the Secret, and its username exactly if they claim to', () => {
    const text = JSON.stringify([leaves.map(([, value]) => value), recipe.secretData])
    expect(text).toContain('the-login')
    expect(text.includes('username')).toBe(recipe.setsUsername)
  })
})
