/**
 * The error messages for fields with a `pattern`, because a schema has none. Each describes what the field requires,
 * and a test detects missing ones.
 */
const NAME = 'must be a name, in lower-case letters, digits, "-" and "."'
const LABEL = 'must be a name, in lower-case letters, digits and "-"'
const KEY = 'must be a key of the Secret, in letters, digits, "-", "_" and "."'
const ADDRESS = 'must be HOST or HOST:PORT, with an IPv6 address in brackets'
const PRIVILEGE = 'must be one privilege, such as SELECT or CREATE VIEW'

const ADVICE: Readonly<Record<string, string>> = {
  'spec.server.adminSecret': NAME,
  'spec.server.adminSecretKeys.username': KEY,
  'spec.server.adminSecretKeys.password': KEY,
  'spec.server.adminSecretKeys.host': KEY,
  'spec.server.adminSecretKeys.port': KEY,
  'spec.server.adminSecretKeys.database': KEY,
  'spec.server.clientHost': ADDRESS,
  'spec.server.replicas': ADDRESS,
  'spec.server.clusterName': LABEL,
  'spec.server.tls.caSecret': NAME,
  'spec.server.clientTLS.caSecret': NAME,
  'spec.server.tunnel.service': `${LABEL}. The Service must be in the AccountSet's namespace`,
  'spec.accounts.name': `${LABEL}. For a different username, add username`,
  'spec.accounts.privileges': PRIVILEGE,
  'spec.teams.name': LABEL,
  'spec.teams.privileges': PRIVILEGE,

  'spec.credentials.namespace': 'must be a namespace, in lower-case letters, digits and "-"',
  'spec.credentials.names': `${NAME}. A namespace belongs in spec.credentials.namespace`,
  'spec.secret.name': NAME,
  'spec.secret.type': 'must be Opaque, kubernetes.io/basic-auth or servicebinding.io/TYPE',
}

export const explainPattern = (path: string): string | undefined => ADVICE[path.replaceAll(/\[\d+\]/g, '')]
