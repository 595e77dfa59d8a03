import { expect, test } from 'vitest'
import { checkTarget } from '../../src/handlers/params.ts'
import { cpuTime } from '../helpers/cpu-time.ts'

const BASE = '/apis/core.cozystack.io/v1alpha1/namespaces/a/credentials'

test.each([
  '/',
  '/livez',
  BASE,
  `${BASE}/x.y`,
  `${BASE}/x.y/mint`,
  `${BASE}/x.y/mint?dryRun=All`,
  `${BASE}?labelSelector=a%3Db&continue=..%2F..`,
  `${BASE}/x.y/mint?`,
  `${BASE}/x.y/mint??a=/../..`,
])('the target %s is looked at further', (target) => {
  expect(checkTarget(target)).toEqual({ ok: true, value: undefined })
})

test.each([
  ['an encoded slash', `${BASE}/x.y/mint/..%2f..%2f..%2f..%2fb/credentials/y.z/mint`],
  ['an encoded slash in capitals', `${BASE}/x.y%2Fmint`],
  ['an encoded dot', `${BASE}/%2e%2e/b`],
  ['an encoded letter', `${BASE}/%78.y/mint`],
  ['an encoded percent sign', `${BASE}/%252e%252e/mint`],
  ['an encoded NUL', `${BASE}/x.y%00/mint`],
  ['a dot segment', `${BASE}/./x.y/mint`],
  ['a double dot segment', `${BASE}/../credentials/x.y/mint`],
  ['a double dot segment at the end', `${BASE}/x.y/mint/..`],
  ['a dot at the end', `${BASE}/x.y/mint/.`],
  ['a double slash', `${BASE}//x.y/mint`],
  ['a double slash in front', `/${BASE}/x.y/mint`],
  ['a slash at the end', `${BASE}/x.y/mint/`],
  ['a slash before the query', `${BASE}/x.y/mint/?dryRun=All`],
  ['a semicolon', `${BASE}/x.y;v=1/mint`],
  ['a backslash', `${BASE}\\x.y\\mint`],
  ['a mixed slash and backslash', `${BASE}/..\\b/mint`],
  ['a fragment', `${BASE}/x.y/mint#`],
  ['white space', `${BASE}/x.y /mint`],
  ['a tab', `${BASE}/x.y\t/mint`],
  ['a letter beyond ASCII', `${BASE}/é.y/mint`],
  ['a full-width dot', `${BASE}/\uff0e\uff0e/mint`],
  ['an absolute form', `http://other.test${BASE}/x.y/mint`],
  ['an authority form', 'other.test:443'],
  ['an asterisk', '*'],
  ['no slash in front', BASE.slice(1)],
  ['nothing', ''],
  ['nothing but a query', '?a=b'],
])('a target with %s is refused and not interpreted', (_, target) => {
  expect(checkTarget(target)).toMatchObject({ ok: false, failure: { reason: 'request_malformed' } })
})

test('a target of 100,000 segments costs little', () => {
  const startedAt = cpuTime()
  expect(checkTarget(`${'/a'.repeat(100_000)}%`)).toMatchObject({ ok: false })
  expect(cpuTime() - startedAt).toBeLessThan(500)
})
