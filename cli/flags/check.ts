/** The flags and help of `mintonce check`. */
import type { Command as Parser } from 'commander'
import { addCommand, type OnParsed } from './shared.ts'

export interface CheckCommand {
  readonly is: 'check'
  readonly files: readonly string[]
  readonly release: string | undefined
}

export function declareCheck(parent: Parser, onParsed: OnParsed<CheckCommand>): void {
  addCommand(parent, 'check', {
    summary: 'Validate manifests without a cluster',
    details:
      'Checks the AccountSets, Logins, account Secrets, CredentialTemplates and ApplicationDefinitions in the given files, and the HelmReleases of those definitions.',
    example: 'orders.yaml',
    exitCodes: {
      0: 'No problems found',
      1: 'Problems found',
      2: 'Invalid command line, or no readable input to check',
    },
  })
    .argument('<FILE...>', 'YAML or JSON files to check, folders to search for them, or - for standard input')
    .option('--release <FILE>', 'also show the accounts of the HelmReleases in this file')
    .action((files, { release }) => onParsed({ is: 'check', files, release }))
}
