/** Causes a warning or an error, runs its SQL as printed, and checks that the fix lasts. */
import { expect } from 'vitest'
import type { Endpoint } from '../../../controllers/databases/endpoint.ts'
import { scriptsIn } from '../../support/databases/printed-scripts.ts'
import { versionOf } from '../account-sets/access-postgresql.ts'
import type { Kit } from '../account-sets/kit.ts'
import { paste } from '../account-sets/printed-sql.ts'
import { type Application, createApplication } from './application.ts'

/** A function, or SQL for a superuser. */
type Action = string | ((application: Application) => Promise<unknown>)

export interface Remedy {
  readonly title: string
  /** The file and the top-level declaration with the words that introduce the SQL. */
  readonly printedBy: `${string}.ts ${string}`
  /** Identifies the message. */
  readonly says: string
  readonly only?: Endpoint['engine'] | 'before 16' | 'since 16'
  /** Runs before the operator first connects. */
  readonly before?: Action
  /** Runs once the application works. Without it, `before` is the cause. */
  readonly cause?: Action
  /** Which of the message's alternative scripts to run. */
  readonly script?: number
  /** The steps that the message describes in words. */
  readonly follow?: (application: Application, message: string) => Promise<unknown>
  /** The warnings that must stay, because they describe a lasting risk or gap. The message has to announce them. */
  readonly leaves?: { readonly warnings: readonly string[]; readonly announcedBy: string }
  /** What the application does apart from its usual work, after the fix and after each rotation. */
  readonly uses?: (application: Application) => Promise<unknown>
}

export async function appliesTo(kit: Kit, { only }: Pick<Remedy, 'only'>): Promise<boolean> {
  if (only !== 'before 16' && only !== 'since 16') return only === undefined || only === kit.engine
  return (await versionOf(kit)) >= 16 === (only === 'since 16')
}

async function findMessages(application: Application, text: string): Promise<readonly string[]> {
  const all = await application.findings()
  const found = all.filter((message) => message.includes(application.fill(text)))
  expect(found, `a message with "${text}" among ${JSON.stringify(all)}`).not.toEqual([])
  return found
}

/** In the database that the message names. Otherwise the script must work in any. */
async function runScript({ kit }: Application, message: string, index = 0): Promise<void> {
  const script = scriptsIn(message).at(index)
  if (script === undefined) throw new Error(`no SQL in: ${message}`)
  if (!kit.isPostgresql) return void (await kit.asAdmin(script))
  const named = [...message.slice(0, message.indexOf(script)).matchAll(/in the database "(\w+)"/g)]
  await paste(kit, named.at(-1)?.[1] ?? 'postgres', `: ${script}`)
}

/** Runs the SQL of every message that has the text, and returns those messages. */
export async function runRemedy(application: Application, text: string, script?: number) {
  const messages = await findMessages(application, text)
  for (const message of messages) await runScript(application, message, script)
  return messages
}

/** The application creates objects and works, before and after each of two rotations. The status has exactly `warnings`. */
export async function expectLastingFix(
  application: Application,
  { uses, warnings = [] }: { uses?: Remedy['uses']; warnings?: readonly string[] | undefined } = {},
): Promise<void> {
  await application.findings()
  for (const rotations of [0, 1, 2]) {
    if (rotations > 0) await application.rotate()
    await application.work()
    await uses?.(application)
    expect(await application.findings(), `after ${rotations} rotations`).toEqual(
      warnings.map((text) => expect.stringContaining(text)),
    )
  }
}

export async function startApplication(kit: Kit, before?: Action): Promise<Application> {
  const application = await createApplication(kit)
  await (typeof before === 'string' ? application.serverSql(before) : before?.(application))
  // PostgreSQL 14 leaves this open in a database that a least-privilege admin user has created.
  for (const message of await application.findings())
    if (message.includes('objects in the schema public')) await runScript(application, message)
  return application
}

export async function followRemedy(kit: Kit, remedy: Remedy): Promise<void> {
  const { before, cause, says, script, follow, leaves, uses } = remedy
  const application = await startApplication(kit, before)
  if (cause !== undefined) {
    await application.work()
    await (typeof cause === 'string' ? application.sql(cause) : cause(application))
  }
  for (const message of await runRemedy(application, says, script)) {
    if (leaves) expect(message).toContain(leaves.announcedBy)
    await follow?.(application, message)
  }
  await expectLastingFix(application, { uses, warnings: leaves?.warnings })
}
