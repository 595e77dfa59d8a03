/** `mintonce import` and its subcommands. */
import { type FinishOptions, runFinish } from './finish/finish.ts'
import { runPrepare } from './finish/prepare.ts'
import { type ImportOptions, runImport } from './import.ts'
import type { ImportServices } from './services.ts'
import { runVerify, type VerifyOptions } from './verify/verify.ts'

export type ImportAction =
  | ({ readonly action: 'plan' } & ImportOptions)
  | { readonly action: 'prepare'; readonly folder: string }
  | ({ readonly action: 'verify' } & VerifyOptions)
  | ({ readonly action: 'finish' } & FinishOptions)

/** Runs `mintonce import` or one of its subcommands, and returns the exit code. */
export function runImportCommand(command: ImportAction, services: ImportServices): Promise<number> {
  switch (command.action) {
    case 'plan':
      return runImport(command, services)
    case 'prepare':
      return runPrepare(command, services)
    case 'verify':
      return runVerify(command, services)
    case 'finish':
      return runFinish(command, services)
  }
}
