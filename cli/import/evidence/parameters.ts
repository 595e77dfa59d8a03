/**
 * A container's variables and files as connection parameters. DB_USER, DB_PASSWORD_FILE and DB_HOST belong together, and
 * so do the files `username` and `password` of one folder. A name never shows that a value is the password: it only
 * shows which other parameters go with it.
 */

import type { Variable } from '../../shared/k8s/pod-variables.ts'
import type { Container, MountedFile } from '../cluster/inputs.ts'

type Field = 'password' | 'username' | 'host' | 'database' | 'options'

export interface Parameter {
  /** Where the value is. For DB_PASSWORD_FILE, that is the file. */
  readonly input: Variable | MountedFile
  /** The value, without the line break that ends many files. */
  readonly value: string
  /** The name of the variable or the path of the file, in capitals and without separators. */
  readonly name: string
  /** What it holds, according to the ending of its name. Undefined if that is none of the usual endings. */
  readonly field: Field | undefined
  /** Its name without that ending. */
  readonly group: string
  /** Whether nothing in the pod's spec names it. The container might then not use it. */
  readonly isIncidental: boolean
}

const ENDINGS: Readonly<Record<Field, RegExp>> = {
  password: /(PASSWORD|PASSWD|PASS|PWD|PW|SECRET)$/,
  username: /(USERNAME|USER|LOGIN|ROLE|UID)$/,
  host: /(URL)?(HOSTNAME|HOSTS?|SERVER|ADDRESS|ADDR|SEEDS|URL|URI|DSN)$/,
  database: /(URL)?(DATABASENAME|DATABASE|DBNAME|NAME|DB)$/,
  options: /OPTIONS$/,
}

const DATABASE_NAME = /DB|DATABASE|DATASOURCE|SQL|^PG|POSTGRES|MARIA|JDBC|FLYWAY|LIQUIBASE/
export const OTHER_SERVICE_NAME =
  /REDIS|VALKEY|SMTP|MAIL|AMQP|RABBIT|KAFKA|LDAP|MONGO|ELASTIC|OPENSEARCH|CLICKHOUSE|INFLUX|MINIO/

/** Whether the parameter's name shows that it is for another kind of server. */
export const isForOtherService = ({ name }: Parameter): boolean => OTHER_SERVICE_NAME.test(name)

/** Whether the parameter's name suggests a SQL database. */
export const isForDatabase = (parameter: Parameter): boolean =>
  DATABASE_NAME.test(parameter.name) && !isForOtherService(parameter)

function parseName(text: string): Pick<Parameter, 'name' | 'field' | 'group'> {
  const name = text.toUpperCase().replace(/[^A-Z0-9]/g, '')
  for (const [field, ending] of Object.entries(ENDINGS))
    if (ending.test(name)) return { name, field: field as Field, group: name.replace(ending, '') }
  return { name, field: undefined, group: name }
}

export function readParameters({ inputs }: Container): readonly Parameter[] {
  const files = new Map(
    inputs.flatMap((input) => (input.type === 'file' ? [[input.path, input] as const] : [])),
  )
  const commandLines = inputs.filter(({ type }) => type === 'command')
  const toParameter = (name: string, input: Parameter['input'], isIncidental: boolean): Parameter => ({
    input,
    value: input.value.replace(/\r?\n$/, ''),
    isIncidental,
    ...parseName(name),
  })

  const ofVariables = inputs
    .filter((input) => input.type === 'variable')
    .map((variable) => {
      const file = files.get(variable.value.replace(/^file:(\/\/)?/, ''))
      if (!file) return toParameter(variable.name, variable, variable.isFromWholeObject === true)
      return toParameter(variable.name.replace(/_*(FILE|PATH)$/i, ''), file, false)
    })
  const named = new Set(ofVariables.map(({ input }) => input))
  const ofFiles = [...files.values()]
    .filter((file) => !named.has(file))
    .map((file) => {
      const isInCommandLine = commandLines.some(({ value }) => value.includes(file.path))
      return toParameter(file.path, file, file.isFromWholeObject === true && !isInCommandLine)
    })
  return [...ofVariables, ...ofFiles]
}

/**
 * Returns the parameter of the same group that holds this field. DB_NAME can be the NAME of DB, or the DB_NAME of no
 * group.
 */
export function findSibling(
  all: readonly Parameter[],
  { group, input }: Parameter,
  field: Field,
): Parameter | undefined {
  const isEnding = (rest: string) => ENDINGS[field].exec(rest)?.index === 0
  return all.find(
    (other) =>
      other.input !== input && other.name.startsWith(group) && isEnding(other.name.slice(group.length)),
  )
}

/** The database for a password. A script may combine PGPASSWORD with DB_NAME, so the only unclaimed name counts too. */
export function findDatabase(all: readonly Parameter[], password: Parameter): string | undefined {
  const sibling = findSibling(all, password, 'database')
  if (sibling) return sibling.value
  const claimed = all.flatMap((each) =>
    each.field === 'password' && each.value !== password.value
      ? (findSibling(all, each, 'database') ?? [])
      : [],
  )
  const isDatabaseName = (each: Parameter) =>
    /(DATABASE(NAME)?|DB(NAME)?)$/.test(each.name) && isForDatabase(each)
  const names = new Set(
    all.filter((each) => isDatabaseName(each) && !claimed.includes(each)).map(({ value }) => value),
  )
  return names.size === 1 ? [...names][0] : undefined
}
