import { expect, test } from 'vitest'
import { formats } from '../../../../src/formats/index.ts'
import { codesIn, readText } from '../../../support/pages/page.ts'

test("the definition's schema lists exactly the built-in formats", async () => {
  const schema = await readText('deploy/crd/applicationdefinition-credentials.patch.yaml')
  const [, list = ''] = /The built-in formats are ([^.]*)\./.exec(schema) ?? []
  const names = codesIn(list.replaceAll(/\([^)]*\)/g, ''))
  expect(names.toSorted()).toEqual([...formats.keys()].toSorted())
})
