/** Reads the steps from what `mintonce import` has printed, as a person would copy them. */

export interface PrintedStep {
  readonly title: string
  /** Statements for an administrator if the title starts with "Run this SQL", and otherwise commands for a shell. */
  readonly language: 'sh' | 'sql'
  readonly lines: readonly string[]
}

const COMMAND = /^ {9}(?=\S)/

export function stepsIn(output: string): readonly PrintedStep[] {
  const [, all = ''] = output.split(/^(?:Steps|Afterwards)\n/m)
  return all
    .split(/^ {2}\d+\. /m)
    .slice(1)
    .map((step) => {
      const lines = step.trimEnd().split('\n')
      const words = lines.filter((line) => !COMMAND.test(line)).map((line) => line.trim())
      const title = words.join(' ')
      return {
        title,
        language: title.startsWith('Run this SQL') ? 'sql' : 'sh',
        lines: lines.filter((line) => COMMAND.test(line)).map((line) => line.trim()),
      }
    })
}
