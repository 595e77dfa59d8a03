/** The flags that stand for the fields of an AccountSet's `spec.server`. */
const FIELD = /(?<![-\w./"])(?:spec\.)?server\.(adminSecretKeys\.\w+|(?:tls|clientTLS)\.\w+|\w+)\b(?![.:]\w)/g

function toFlag(field: string): string {
  const [, key] = /^adminSecretKeys\.(\w+)$/.exec(field) ?? []
  if (key) return `--admin-secret-keys ${key}=KEY`
  const words = field.replace('TLS', 'Tls').replace('.', '-')
  return `--${words.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`
}

/** The operator's messages name the fields of an AccountSet. The reader of `import` has only given flags. */
export const inTermsOfFlags = (message: string): string =>
  message
    .replace(FIELD, (_, field: string) => toFlag(field))
    .replace(/create the AccountSet again with the engine (\w+)/, 'use --engine $1')
    .replace("refused the operator's login", 'refused the login')
    .replace('The operator has tried', 'It has tried')
    .replace('Check the host, the port and the engine', 'Check --host, --port and --engine')
    .replace('that the operator may connect to it', 'that this machine can reach it')
