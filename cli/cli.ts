#!/usr/bin/env node
/**
 * The entry point of the `mintonce` command, which also starts the Login controller and the operator. It runs the
 * chosen subcommand and sets the exit code, which is 2 for a usage error.
 */
import '../src/node/require-version.ts'
import '../src/node/crash.ts'
import { codeOf } from '../src/core/error-code.ts'
import { parseCommandLine } from './command-line.ts'
import { exitOnSignal, print, printError, UsageError } from './run/process.ts'

/** The directory with the RBAC roles. This path works from both `cli` and `dist`. */
const ROLES = new URL('../deploy/base/rbac/', import.meta.url)

/** Loads only the code of the chosen command. Returns the exit code, or undefined if a server keeps running. */
async function main(args: readonly string[]): Promise<number | undefined> {
  const command = parseCommandLine(args)
  if (command.is === 'plugin') {
    // The plugins set the exit code, and go on revoking if standard output is closed.
    await (await import('./kubectl/main.ts')).main(command.verb, command.args)
    return undefined
  }
  process.stdout.on('error', exitForOutput)
  switch (command.is) {
    case 'help':
    case 'version':
      process.stdout.write(command.text)
      return 0
    case 'mistake':
      printError(command.message)
      return 2
    case 'import': {
      const { runImport } = await import('./run/import.ts')
      return runImport(command)
    }
    case 'rotate': {
      const { runRotate } = await import('./run/rotate.ts')
      return runRotate(command)
    }
    case 'rotate-admin': {
      const { runRotateAdmin } = await import('./run/rotate-admin.ts')
      return runRotateAdmin(command)
    }
    case 'access': {
      const { runAccess } = await import('./run/access.ts')
      return runAccess(command)
    }
    case 'ui': {
      const { runUi } = await import('./run/ui.ts')
      await runUi(command)
      return undefined
    }
    case 'demo': {
      const { runDemo } = await import('./demo/demo.ts')
      exitOnSignal()
      return (await runDemo(command, ROLES, print)) ? 0 : 1
    }
    case 'dev': {
      const { runDev } = await import('./run/local.ts')
      await runDev(command, ROLES)
      return undefined
    }
    case 'check': {
      const { runCheck } = await import('./run/check.ts')
      return runCheck(command)
    }
    case 'doctor': {
      const { runDoctor } = await import('./run/doctor.ts')
      return runDoctor(command, print)
    }
    case 'deliver': {
      const { runDeliver } = await import('./run/deliver.ts')
      // Do not wait for calls that hang.
      return process.exit(await runDeliver(command))
    }
    case 'operator': {
      const { runOperator } = await import('./run/operator.ts')
      return process.exit(await runOperator(command))
    }
    case 'expire': {
      const { expire } = await import('./run/jobs.ts')
      return expire(command)
    }
    case 'sweep': {
      const { sweep } = await import('./run/jobs.ts')
      return sweep(command)
    }
    case 'adopt':
    case 'seed': {
      const { adoptOrSeed } = await import('./run/jobs.ts')
      return adoptOrSeed(command)
    }
    case 'convert': {
      const { runConvert } = await import('./run/convert.ts')
      return runConvert(command)
    }
  }
}

function exitForOutput(error: Error): never {
  printError(`standard output cannot be written (${codeOf(error) ?? 'no reason'})`)
  process.exit(1)
}

main(process.argv.slice(2)).then(
  (code) => {
    if (code !== undefined) process.exitCode = code
  },
  (error: unknown) => {
    // These errors are bugs, and their message may quote a value. node/crash.ts logs their stack frames.
    if (error instanceof TypeError || error instanceof ReferenceError) throw error
    printError(error instanceof Error ? error.message : 'failed')
    process.exitCode = error instanceof UsageError ? 2 : 1
  },
)
