/** Finds ALTER ROLE … SET role in any text: a Cluster's SQL, a ConfigMap, a container's script or a comment. */

/** Stands for the account that runs the statement. */
export const SELF = '(self)'
/** Stands for a name that a script fills in. */
export const ANY = '(any)'

const STATEMENT =
  /\bALTER\s+(?:ROLE|USER)\s+(\S{1,200})\s+(?:IN\s+DATABASE\s+\S{1,200}\s+)?SET\s+"?role"?\s*(?:=|TO\b)/gi

export const findAlteredRoles = (text: string): readonly string[] =>
  Array.from(text.matchAll(STATEMENT), ([, name = '']) => toRoleName(name))

function toRoleName(written: string): string {
  // A shell script escapes the quotes.
  const name = written.replaceAll('\\', '')
  if (/^(current_user|session_user|current_role)$/i.test(name)) return SELF
  if (/^all$/i.test(name) || /[$%{:']/.test(name)) return ANY
  return /^".*"$/.test(name) ? name.slice(1, -1).replaceAll('""', '"') : name.toLowerCase()
}
