import { expect, test } from 'vitest'
import { readText } from '../../support/pages/page.ts'

test('docs/page.md shows the Role for one account from the example', async () => {
  const example = await readText('examples/page/one-account.yaml')
  expect(await readText('docs/page.md')).toContain(`\`\`\`yaml\n${example}\`\`\`\n`)
})
