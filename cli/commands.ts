/** The commands of `mintonce`, in the groups and the order of its help. Their flags are in `flags/`. */
import type { Command as Parser } from 'commander'
import { VERSION } from '../src/version.ts'
import { type AccessCommand, declareAccess } from './flags/access.ts'
import { type CheckCommand, declareCheck } from './flags/check.ts'
import {
  type DeliverCommand,
  declareDeliver,
  declareExpire,
  declareOperator,
  type ExpireCommand,
  type OperatorCommand,
} from './flags/controllers.ts'
import { type DoctorCommand, declareDoctor } from './flags/doctor.ts'
import { declareImport, type ImportCommand } from './flags/import.ts'
import {
  type DemoCommand,
  type DevCommand,
  declareDemo,
  declareDev,
  declareUi,
  type UiCommand,
} from './flags/local.ts'
import {
  type AdoptOrSeedCommand,
  type ConvertCommand,
  declareAdoptAndSeed,
  declareConvert,
  declareSweep,
  type SweepCommand,
} from './flags/platform.ts'
import { declareRotate, type RotateCommand } from './flags/rotate.ts'
import { declareRotateAdmin, type RotateAdminCommand } from './flags/rotate-admin.ts'
import type { OnParsed } from './flags/shared.ts'

export type Command =
  | ImportCommand
  | RotateCommand
  | RotateAdminCommand
  | AccessCommand
  | UiCommand
  | DemoCommand
  | DevCommand
  | CheckCommand
  | DoctorCommand
  | DeliverCommand
  | OperatorCommand
  | ExpireCommand
  | SweepCommand
  | AdoptOrSeedCommand
  | ConvertCommand

const GROUPS = {
  'Basic commands:': [
    declareImport,
    declareRotate,
    declareRotateAdmin,
    declareAccess,
    declareUi,
    declareDemo,
    declareDev,
  ],
  'Troubleshooting commands:': [declareCheck, declareDoctor],
  'Controllers and scheduled jobs:': [declareDeliver, declareOperator, declareExpire],
  'Platform commands:': [declareSweep, declareAdoptAndSeed, declareConvert],
}

const HELP_FOOTER = `
The same as the kubectl plugins "kubectl mint" and "kubectl revoke":
  mint                 Mint a new password for an account
  revoke               Revoke the password of an account

Use "mintonce COMMAND --help" or "mintonce help COMMAND" for more information
about a command, and "mintonce version" to show the version.`

export function declareCommands(program: Parser, onParsed: OnParsed<Command>): void {
  program
    .description(
      'Short-lived database passwords for people and zero-downtime rotation for applications, on Kubernetes.',
    )
    .version(`mintonce ${VERSION}`, '--version', 'show the version')
    .helpOption('-h, --help', 'show this help')
    .helpCommand(false)
    .configureHelp({ subcommandTerm: (each) => each.name() })
    .addHelpText('after', HELP_FOOTER)

  for (const [heading, declarations] of Object.entries(GROUPS)) {
    program.commandsGroup(heading)
    for (const declare of declarations) declare(program, onParsed)
  }
}
