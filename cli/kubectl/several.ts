/** `kubectl revoke` with several names. Each means what it would mean alone, and no failure or wait keeps another from being stored. */
import { visible } from '../../src/core/text.ts'
import type { Issue, Several } from './command-line.ts'
import { type Attempt, combineExitCodes, KubectlError } from './exit-codes.ts'
import type { Io } from './io.ts'

/** An exit code, or the function that waits for a stored change and returns its code. */
export type Started = number | (() => Promise<number>)

export async function revokeSeveral(
  { names, ...command }: Several & Pick<Attempt, 'group' | 'namespace' | 'server'>,
  start: (command: Issue & Attempt, io: Io) => Promise<Started>,
  io: Io,
): Promise<number> {
  const cancelWarning = command.dryRun
    ? undefined
    : io.whenInterrupted('interrupted. Some passwords may still work: run the command again.')
  const started: Started[] = []
  for (const { name, namespace: given } of names) {
    const namespace = given ?? command.namespace
    const target = { ...command.target, namespace: given ?? command.target.namespace }
    const say = (line: string) => io.say(attribute(line, `${namespace}/${name}`))
    const own = { ...io, say, whenInterrupted: () => () => undefined }
    started.push(
      await start({ ...command, is: 'issue', name, namespace, target }, own).catch((error: unknown) => {
        if (!(error instanceof KubectlError)) throw error
        for (const line of error.message.split('\n')) say(visible(line))
        return error.exitCode
      }),
    )
  }
  cancelWarning?.()
  return combineExitCodes(
    await Promise.all(started.map((each) => (typeof each === 'number' ? each : each()))),
  )
}

/** Says which Credential a line is about, after its severity. An indented line is a command to copy. */
const attribute = (line: string, name: string): string =>
  line.replace(/^((?:error|warning|note): )?(?!\s)/i, `$1${name}: `)
