/** Finds what else depends on a variable or a file. Changing that input would silently change this other use too. */

import { referencesIn } from '../../shared/k8s/pod-variables.ts'
import { describeInput, type Input } from '../cluster/inputs.ts'
import type { Copy } from './copies.ts'
import { OTHER_SERVICE_NAME, type Parameter } from './parameters.ts'
import type { SubjectContainer } from './search.ts'
import { BEFORE_USERNAME, namesUser, withoutReadinessChecks } from './text.ts'

const countReferences = (input: Input, name: string): number =>
  referencesIn(input).filter((each) => each === name).length

/**
 * Whether the input passes the variable to another kind of service. This also recognizes the syntax of a shell or of
 * the application, as in `redis://:$NAME@cache` or `--smtp-password=${NAME}`.
 */
function isGivenToOtherService({ literal }: Input, name: string): boolean {
  if (!literal.includes(name)) return false
  const reference = String.raw`\$[({]?${RegExp.escape(name)}\b`
  return new RegExp(String.raw`(${OTHER_SERVICE_NAME.source})[^\s@]{0,80}[=: ] ?["']?${reference}`, 'i').test(
    literal,
  )
}

const DATABASE_COMMAND =
  /\b(psql|pg_\w+|mysql\w*|mariadb[-\w]*|dbname|search_path)\b|\b(database|schema|db)\s*[=:]|_(DB|DATABASE|SCHEMA)=|PGDATABASE=|:\/\//i

/** Whether a script gives the variable to a database client as something other than the username, as in `psql -d "$NAME"`. */
function isGivenAsOtherSetting({ literal }: Input, name: string): boolean {
  if (!literal.includes(name)) return false
  const reference = String.raw`\$\{?${RegExp.escape(name)}\b`
  const asUsername = new RegExp(`(?:${BEFORE_USERNAME}|//)${reference}`, 'gi')
  return withoutReadinessChecks(literal.replaceAll('\\\n', ' '))
    .split(/[\n;|]|&&/)
    .some(
      (command) =>
        DATABASE_COMMAND.test(command) && new RegExp(reference).test(command.replace(asUsername, '')),
    )
}

const isSameFile = (one: Input, other: Input): boolean =>
  one.type === 'file' &&
  other.type === 'file' &&
  one.volume === other.volume &&
  one.pathInVolume === other.pathInVolume

/**
 * Returns the parameters that read this file, in any of the containers. All of them matter, because a change to the
 * volume affects every container that mounts it.
 */
const findFileReaders = (file: Input, containers: readonly SubjectContainer[]): readonly Parameter[] =>
  containers.flatMap(({ parameters }) =>
    parameters.filter(({ input, isIncidental }) => !isIncidental && isSameFile(input, file)),
  )

/** What else gets the password from this copy, as a phrase. `all` are the copies for the database. */
export function findOtherPasswordUse(
  { container, input }: Copy,
  all: readonly Copy[],
  containers: readonly SubjectContainer[],
): string | undefined {
  if (input.type !== 'variable') {
    const isForDatabase = (reader: Parameter) =>
      all.some((copy) => (copy.parameter ? copy.parameter === reader : copy.input === reader.input))
    return findFileReaders(input, containers).every(isForDatabase) ? undefined : 'another setting'
  }
  const dependent = container.inputs.find(
    (other) =>
      countReferences(other, input.name) > all.filter((copy) => copy.input === other).length ||
      isGivenToOtherService(other, input.name),
  )
  return dependent && describeInput(dependent)
}

/** What else gets its value from this source of the username, such as a database or a schema of the same name. */
export function findOtherUsernameUse(
  source: Parameter,
  sources: readonly Parameter[],
  container: SubjectContainer,
  copies: readonly Copy[],
): string | undefined {
  const { input } = source
  if (input.type !== 'variable')
    return findFileReaders(input, [container]).every((reader) => sources.includes(reader))
      ? undefined
      : 'another setting'

  const { name } = input
  function isOtherUse(other: Input): boolean {
    const reference = `$(${name})`
    const count = withoutReadinessChecks(other.literal).split(reference).length - 1
    if (countReferences(other, name) === 0 || count === 0 || sources.some((each) => each.input === other))
      return false
    const isForOtherServer =
      other.value.includes('://') && other.type === 'variable' && !copies.some((copy) => copy.input === other)
    return count > 1 || !namesUser(other.literal, reference) || isForOtherServer
  }
  const dependent = container.inputs.find(
    (other) => isOtherUse(other) || isGivenToOtherService(other, name) || isGivenAsOtherSetting(other, name),
  )
  return dependent && describeInput(dependent)
}
