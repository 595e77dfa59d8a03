import { delimiter, dirname } from 'node:path'
import { installPostgresql } from './postgresql.ts'

/** Installs PostgreSQL if necessary. Returns a PATH on which `mintonce demo` and `mintonce dev --database` find it. */
export async function pathWithPostgresql(): Promise<string> {
  const { commandOf } = await installPostgresql('debian')
  const postgres = commandOf('postgres', []).flat().at(-1) ?? ''
  return [dirname(postgres), process.env.PATH].join(delimiter)
}
