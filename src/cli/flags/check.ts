/** The flags and help of `mintonce check`. */
import type { Command as Parser } from 'commander'
import { addCommand, type OnParsed } from './shared.ts'

export interface CheckCommand {
  readonly is: 'definition-check'
  readonly files: readonly string[]
  readonly release: string | undefined
}

export function declareCheck(parent: Parser, onParsed: OnParsed<CheckCommand>): void {
  addCommand(parent, 'check', {
    summary: 'Check AccountSets, Logins, account Secrets and definitions in files',
    details: 'It needs no cluster. It exits with 2 if it can read nothing to check.',
    example: 'postgres.yaml',
    exitCodes: '0 no problems, 1 problems',
  })
    .argument('<FILE...>', 'YAML or JSON; - reads standard input')
    .option('--release <FILE>', 'also show the accounts of the HelmReleases in this file')
    .action((files, { release }) => onParsed({ is: 'definition-check', files, release }))
}

export function declareDefinitionCheck(program: Parser, onParsed: OnParsed<CheckCommand>): void {
  const definition = addCommand(program, 'definition', {
    summary: 'With "check": the long name of "mintonce check"',
    example: 'check a.yaml',
  })
  declareCheck(definition, onParsed)
}
