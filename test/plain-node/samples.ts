/** Compares a command's output with the sample that the manual shows. */
import { expect } from 'vitest'
import { type BlockId, codeOf } from '../support/pages/code.ts'

/** Hides what differs between two runs. */
const generalised = (output: string): string =>
  output
    .replace(/\d{4}-\d\d-\d\dT[\d:]{8}Z/g, 'TIME')
    .replace(/(?<=password: )\w{32}$/m, 'PASSWORD')
    .replace(/(?<=SCRAM-SHA-256\$4096:)\S+/, 'VERIFIER')
    .replace(/(?<=pod-template-hash=)\w+/g, 'HASH')
    .replace(/(?<= )(\d+[hms])+\b/g, 'AGE')
    .replace(/ +/g, ' ')
    .replace(/ $/gm, '')

export function expectSample(output: string, sample: BlockId): void {
  expect(generalised(output)).toContain(generalised(codeOf(sample)))
}
