/** A story is a list of steps. Each step calls the real server, prints what happened, and checks it. */
import type { Answer, Credential, FailureCode } from '../../src/client/client.ts'
import type { Fetch } from '../../src/core/deps.ts'
import { textAt } from '../../src/core/json.ts'
import { decodeData } from '../../src/core/text.ts'
import type { Target } from '../../src/credentials/account.ts'
import { SECRET_SUFFIX } from '../../src/credentials/naming.ts'
import { PASSWORD_LENGTH } from '../../src/credentials/password.ts'
import { scramAccepts } from './verifier.ts'

export interface Stage {
  readonly baseUrl: string
  readonly fetch: Fetch
  /** The Kubernetes API, as an administrator. */
  readonly admin: Fetch
  readonly print: (text: string) => void
}

export interface Story {
  /** What the sandbox needs in addition to the example tenant. */
  readonly objects: readonly object[]
  readonly users: readonly {
    readonly token: string
    readonly username: string
    readonly groups: readonly string[]
  }[]
  readonly stepsOn: (stage: Stage) => readonly DemoStep[]
}

/** What went wrong in a step, if anything. */
export type Problem = string | undefined

export interface DemoStep {
  readonly title: string
  readonly proves: string
  readonly run: () => Promise<Problem>
}

export const KUBE = 'https://kubernetes.default.svc'
export const PASSWORD = new RegExp(`^[A-Za-z0-9]{${PASSWORD_LENGTH}}$`)

/** Prints every step. Returns whether all of them passed. */
export async function tell(story: Pick<Story, 'stepsOn'>, stage: Stage): Promise<boolean> {
  const { print } = stage
  const printIndented = (text: string) => print(text.replace(/^(?=.)/gm, '   '))
  const steps = story.stepsOn({ ...stage, print: printIndented })
  const failed: string[] = []
  for (const [index, { title, proves, run }] of steps.entries()) {
    print(`\n${index + 1}. ${title}\n`)
    const problem = await run()
    print(problem === undefined ? `   ✓ ${proves}` : `   ✗ ${problem}`)
    if (problem !== undefined) failed.push(`  - ${title}`)
  }
  print(failed.length === 0 ? '\nAll steps passed.' : `\nThese steps failed:\n${failed.join('\n')}`)
  return failed.length === 0
}

export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error))

/** What the account's Secret holds in place of a password. */
export async function readStored({ admin }: Stage, { namespace, name }: Target): Promise<string | undefined> {
  const url = `${KUBE}/api/v1/namespaces/${namespace}/secrets/${name}${SECRET_SUFFIX}`
  const response = await admin(new Request(url))
  return decodeData(textAt(await response.json(), 'data', 'password'))
}

export async function showStored(stage: Stage, account: Target): Promise<string | undefined> {
  const stored = await readStored(stage, account)
  stage.print(
    `The key "password" of the Secret ${account.name}${SECRET_SUFFIX}:\n${stored ?? '(no such Secret)'}\n`,
  )
  return stored
}

/** Checks a password as PostgreSQL would. */
export function checkVerifier(stored: string | undefined, password: string): Problem {
  if (stored === undefined) return 'there is no such Secret'
  if (stored.includes(password)) return 'the Secret holds the password itself'
  if (!scramAccepts(stored, password)) return 'the verifier does not accept the password that was shown'
  return scramAccepts(stored, `${password}x`) ? 'the verifier accepts another password' : undefined
}

export function checkRevoked(stored: string | undefined, passwords: readonly string[]): Problem {
  if (stored === undefined) return 'there is no such Secret'
  const stillWorks = passwords.some((password) => scramAccepts(stored, password))
  return stillWorks ? 'the verifier accepts a password that was revoked' : undefined
}

export const hasOrigin = (origin: string) => (credential: Credential) =>
  credential.status.password.origin === origin

export const check = <T>(answer: Answer<T>, holds: (value: T) => boolean): Problem =>
  answer.ok && holds(answer.value) ? undefined : unexpected(answer)

/** Checks that a request was rejected with a message that names `user`. */
export const checkRejection = (answer: Answer<unknown>, code: number, user: string): Problem =>
  !answer.ok && answer.failure.code === code && answer.failure.message.includes(user)
    ? undefined
    : unexpected(answer)

export const checkFailureCode = (answer: Answer<unknown>, failureCode: FailureCode): Problem =>
  !answer.ok && answer.failure.kind === 'status' && answer.failure.failureCode === failureCode
    ? undefined
    : unexpected(answer)

export function unexpected(answer: Answer<unknown>): string {
  if (answer.ok) return 'unexpected response'
  const { failure } = answer
  if (failure.kind === 'silence') return `no answer: ${failure.message}`
  if (failure.kind === 'foreign') return `the response is not from mintonce (code ${failure.code})`
  return `not expected: ${failure.code} ${failure.reason}: ${failure.message}`
}
