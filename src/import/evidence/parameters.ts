/**
 * A container's variables and files as connection parameters. DB_USER, DB_PASSWORD_FILE and DB_HOST belong together, and
 * so do the files `username` and `password` of one folder. A name never shows that a value is the password: it only
 * shows which other parameters go with it.
 */
import type { Container, MountedFile, Variable } from '../cluster/inputs.ts'

type Field = 'password' | 'username' | 'host' | 'database' | 'options'

export interface Parameter {
  /** Where the value is. For DB_PASSWORD_FILE, that is the file. */
  readonly input: Variable | MountedFile
  /** Without the line break that ends many files. */
  readonly value: string
  /** Undefined if its name has none of the usual endings. */
  readonly field: Field | undefined
  /** Its name without that ending, in capitals and without separators. */
  readonly group: string
  /** Nothing in the pod's spec names it, so the container may not use it. */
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
const OTHER_SERVICE_NAME =
  /REDIS|VALKEY|SMTP|MAIL|AMQP|RABBIT|KAFKA|LDAP|MONGO|ELASTIC|OPENSEARCH|CLICKHOUSE|INFLUX|MINIO/

/** The name suggests a SQL database. */
export const isForDatabase = ({ group }: Parameter): boolean =>
  DATABASE_NAME.test(group) && !OTHER_SERVICE_NAME.test(group)

/** The name shows that it is for another kind of server. */
export const isForOtherService = ({ group }: Parameter): boolean => OTHER_SERVICE_NAME.test(group)

function parseName(name: string): Pick<Parameter, 'field' | 'group'> {
  const text = name.toUpperCase().replace(/[^A-Z0-9]/g, '')
  for (const [field, ending] of Object.entries(ENDINGS))
    if (ending.test(text)) return { field: field as Field, group: text.replace(ending, '') }
  return { field: undefined, group: text }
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

/** The parameter of the same group that holds another field. */
export const findSibling = (
  all: readonly Parameter[],
  { group, input }: Parameter,
  field: Field,
): Parameter | undefined =>
  all.find((other) => other.group === group && other.field === field && other.input !== input)
