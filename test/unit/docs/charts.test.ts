/** The charts are not part of the project, so this checks only that each recipe agrees with the page's Login and AccountSets. */
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import type { Anything } from '../../support/kube.ts'
import { type BlockId, codeOf, fencesIn } from '../../support/pages/code.ts'
import { readText } from '../../support/pages/page.ts'
import { check } from '../../support/processes/check.ts'

const page = await readText('examples/helm-charts/README.md')
const sections = page
  .split('\n### ')
  .slice(1)
  .map((text) => ({ title: text.split('\n')[0] ?? '', text }))
const recipes = sections.filter(({ text }) => text.includes('#charts-values'))

/** A patch, and one chart's variables, are YAML in a string. */
function findSecretKeyRefs(value: Anything): readonly Anything[] {
  if (typeof value === 'string') return value.includes('\n') ? findSecretKeyRefs(parse(value)) : []
  if (typeof value !== 'object' || value === null) return []
  return value.secretKeyRef ? [value.secretKeyRef] : Object.values(value).flatMap(findSecretKeyRefs)
}

test('the table has a row for each section, and each row links to a section that names its chart', () => {
  const rows = [...page.matchAll(/^\| \[(.+?)\]\(#(.+?)\)/gm)]
  const titles = new Map(sections.map(({ title }) => [title.toLowerCase().replaceAll(/\W+/g, '-'), title]))
  expect(rows.length).toBeGreaterThanOrEqual(12)
  expect([...new Set(rows.map(([, , anchor]) => anchor))]).toEqual([...titles.keys()])
  expect(titles.size).toBe(sections.length)
  for (const [, chart, anchor = ''] of rows) expect(titles.get(anchor)).toContain(chart)
})

test.for(recipes)('$title: its Login is valid, and writes the keys that it names', async ({ text }) => {
  const blockOf = (id: BlockId) => parse(fencesIn(text).find((fence) => fence.id === id)?.block ?? '{}')
  const accountSet = codeOf(text.includes('mysql.db.svc') ? '#charts-mysql' : '#charts-postgresql')
  const login = parse(codeOf('#charts-login'))
  login.spec = { ...login.spec, ...blockOf('#charts-secret').spec }
  const values = blockOf('#charts-values')
  expect(JSON.stringify(values)).toContain(`"${login.metadata.name}"`)

  const references = findSecretKeyRefs([values, blockOf('#charts-patch')])
  expect(references.filter(({ name }) => name !== login.metadata.name)).toEqual([])
  const env = references.map((secretKeyRef, index) => ({ name: `V${index}`, valueFrom: { secretKeyRef } }))
  const container = { env, envFrom: [{ secretRef: { name: login.metadata.name } }] }
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'app' }, spec: { containers: [container] } }

  const { code, stdout, stderr } = await check([accountSet, JSON.stringify(login), JSON.stringify(pod)])
  expect({ code, stderr, warnings: stdout.match(/warning.*/g) }).toEqual({
    code: 0,
    stderr: '',
    warnings: null,
  })
})
