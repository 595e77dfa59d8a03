/** Crossplane's provider-sql: a PostgreSQL Role and a MySQL User. It does not report which password it applied. */

import { remark } from '../core/finding.ts'
import { NAMED, read, SECRET_KEY } from '../core/shape.ts'
import type { EngineOperator } from './engine.ts'

const EXTERNAL_NAME = 'crossplane.io/external-name'
const RESOURCE = {
  metadata: { name: String, annotations: { [EXTERNAL_NAME]: String } },
  spec: {
    forProvider: {
      passwordSecretRef: { ...SECRET_KEY, namespace: String },
      configurationParameters: [NAMED],
    },
    writeConnectionSecretToRef: NAMED,
  },
}

export const providerSql: EngineOperator = {
  groups: /^(postgresql|mysql)\.sql\.(m\.)?crossplane\.io$/,
  kinds: ['Role', 'User'],

  references(object) {
    const { metadata, spec } = read(RESOURCE, object)
    const { passwordSecretRef, configurationParameters } = spec.forProvider
    const { name, key, namespace } = passwordSecretRef
    // The provider detects a new password by comparing it with the copy that it wrote to this Secret.
    const copy = spec.writeConnectionSecretToRef.name
    const hasDefaultRole = configurationParameters.some((parameter) => parameter.name === 'role')
    return [
      {
        field: 'forProvider.passwordSecretRef',
        name,
        key,
        namespace: namespace || undefined,
        username: metadata.annotations[EXTERNAL_NAME] || metadata.name,
        ...(object.kind === 'Role'
          ? { takes: ['scram-sha-256', 'plaintext'], postgres: { hasDefaultRole } }
          : { takes: ['plaintext'] }),
        problem:
          (copy === '' || copy === name) &&
          remark(
            'is read only once, so provider-sql ignores all later password changes',
            'set writeConnectionSecretToRef to another Secret',
          ),
      },
    ]
  },
}
