/** The guard of list indexes can fail. documents.test.ts applies it to the kustomizations, the examples, the install files and the chart. */
import { expect, test } from 'vitest'
import { objectsIn } from '../../support/control-plane/shipped.ts'
import { succeed } from '../../support/processes/command.ts'
import { ROOT } from '../../support/root.ts'
import type { Release } from '../../support/tools/releases.ts'
import { findMovedItems } from '../moved-items.ts'

const readPolicies = async (release: Release) =>
  objectsIn(await succeed('git', ['show', `${release}:deploy/operator/admission-policy.yaml`], { cwd: ROOT }))

test('finds the rule that e474de5e has moved, and not those that it has edited or appended', async () => {
  expect(findMovedItems(await readPolicies('d0388ec'), await readPolicies('e474de5e'))).toEqual([
    'ValidatingAdmissionPolicy mintonce-operator-secrets /spec/validations/4 is now at 5',
  ])
})

const owner = { expression: 'object.owner == oldObject.owner', message: 'the owner must not change' }
const size = { expression: 'object.size <= 100', message: 'the size must be at most 100' }
const kind = { expression: "object.kind in ['a', 'b']", message: 'the kind must be a or b' }
const sizeRewritten = { expression: '!(int(variables.bytes) > 200)', message: 'too large' }
const [a, b] = [{ name: 'a' }, { name: 'b' }]

test.each([
  ['an appended item', [owner, size], [owner, size, kind], []],
  ['a rewritten item', [owner, size, kind], [owner, sizeRewritten, kind], []],
  ['an appended copy', [owner, size], [owner, size, owner], []],
  ['a corrected value', ['--port=1', '--quiet'], ['--port=2', '--quiet'], []],
  ['an inserted item', [owner, size], [owner, kind, size], ['1 is now at 2']],
  ['an item before an edited one', [size], [kind, { ...size, message: 'too large' }], ['0 is now at 1']],
  ['a removed last item', [owner, size], [owner], ['1 is gone']],
  ['a removed item and an appended one', [owner, size], [size, kind], ['1 is now at 0']],
  ['swapped items', [owner, size], [size, owner], ['0 is now at 1', '1 is now at 0']],
  ['a replaced name', [a], [b], ['0 is gone']],
  [
    'an inner list',
    [{ ...a, verbs: ['get'] }],
    [{ ...a, verbs: ['list', 'get'] }],
    ['0/verbs/0 is now at 1'],
  ],
])('reports the moved items for %s', (_, before, now, expected) => {
  const policy = (items: unknown) => [{ apiVersion: 'v1', kind: 'Policy', metadata: { name: 'p' }, items }]
  expect(findMovedItems(policy(before), policy(now))).toEqual(expected.map((end) => `Policy p /items/${end}`))
})
