import { expect, test } from 'vitest'
import { toSentence } from '../../../../../src/core/finding.ts'
import { examineSecret } from '../../../../../src/credentials/secret/origin.ts'
import { overwriteWarnings } from '../../../../../src/credentials/secret/other-writers.ts'
import type { Anything } from '../../../../support/kube.ts'

const KEY = 'credentials.cozystack.io/'
const HASH = '$apr1$saltsalt$0123456789abcdefghijk.'
const VALUE = { 'f:data': { 'f:users': {} } }
const RECORD = { 'f:metadata': { 'f:annotations': { [`f:${KEY}history`]: {} } } }
const HELM = { 'meta.helm.sh/release-name': 'db' }
const EXTERNAL_SECRETS = { 'reconcile.external-secrets.io/data-hash': 'abc' }
const by = (manager: string, fieldsV1: object = {}, operation = 'Update') => ({
  manager,
  operation,
  fieldsV1,
})
const ownedBy = (kind: string) => ({ ownerReferences: [{ kind, name: 'db', controller: true }] })

test.each<[object, string?]>([
  [{ managedFields: [by('helm', VALUE)] }, 'the next helm upgrade undoes this'],
  [{ managedFields: [by('kustomize-controller', VALUE, 'Apply')] }, "Flux's Kustomization"],
  [{ managedFields: [by('argocd-controller', VALUE)] }, 'Argo CD'],
  [{ managedFields: [by('HashiCorp')] }, 'ignore_changes lists the key users'],
  [{ managedFields: [by('HashiCorp')] }, 'the label credentials.cozystack.io/expires'],
  [{ managedFields: [by('terraform-provider-kubernetes_v2.38.0_x5')] }, 'Terraform manages'],
  [ownedBy('ExternalSecret'), 'ExternalSecret "db" owns'],
  [{ annotations: EXTERNAL_SECRETS }, 'External Secrets writes'],
  [{ ...ownedBy('ExternalSecret'), annotations: EXTERNAL_SECRETS }, 'ExternalSecret "db" owns'],
  [{ annotations: { ...HELM, 'reflector.v1.k8s.emberstack.com/reflects': 'a/b' } }, 'Reflector writes'],
  [{ annotations: { 'replicator.v1.mittwald.de/replicated-at': 'now' } }, 'kubernetes-replicator writes'],
  [{ ownerReferences: [{ apiVersion: 'secrets.hashicorp.com/v1beta1' }] }, 'Vault Secrets Operator writes'],
  [{ managedFields: [by('vault-secrets-operator')] }, 'Vault Secrets Operator writes'],
  [{ labels: { 'secrets-store.csi.k8s.io/managed': 'true' } }, 'CSI driver writes'],
  [{ labels: { 'secrets-store.csi.k8s.io/used': 'true' } }],
  [{ annotations: { 'reflector.v1.k8s.emberstack.com/reflection-allowed': 'true' } }],
  [{ annotations: HELM }],
  [ownedBy('SealedSecret'), 'SealedSecret "db" owns'],
  [{ ...ownedBy('SealedSecret'), annotations: { 'sealedsecrets.bitnami.com/patch': 'true' } }],
  [{ managedFields: [by('helm'), by('Terraform', {}, 'Apply'), by('kubectl-edit', VALUE), null] }],
])('the metadata %j warns: %s', (metadata, words) => {
  expect(overwriteWarnings({ metadata } as Anything, 'users').map(toSentence)).toEqual(
    words ? [expect.stringContaining(words)] : [],
  )
})

/** A record that does not say what was written, as in a template's Secret or one of version 0.1.0. */
const revoked = (file: string, managedFields: object[]): Anything => ({
  data: { users: btoa(file) },
  metadata: {
    managedFields,
    annotations: {
      [`${KEY}format`]: 'apr1',
      [`${KEY}username`]: 'web',
      [`${KEY}htpasswd-key`]: 'users',
      [`${KEY}origin`]: 'Revoked',
      [`${KEY}history`]: '[{"operation":"Revoke","at":"2026-01-01T00:00:00Z","by":"jane"}]',
    },
  },
})

test.each([
  ['Revoked', 'web', [by('mintonce', { ...VALUE, ...RECORD })]],
  ['Revoked', 'web', [by('velero', { ...VALUE, ...RECORD })]],
  ['Revoked', 'renamed', [by('mintonce', { ...VALUE, ...RECORD })]],
  ['Migrated', 'web', [by('mintonce', RECORD), by('helm', VALUE)]],
  ['Migrated', 'guest', [by('velero', { ...VALUE, ...RECORD })]],
  ['Migrated', 'guest', [by('mintonce', RECORD), by('kubectl-edit', VALUE)]],
])('without a digest in the record, the managed fields decide: %s for %s, %j', (origin, user, fields) => {
  expect(examineSecret(revoked(`${user}:${HASH}\n`, fields)).origin).toBe(origin)
})

test('the id of such a record does not depend on the value, which a person may have chosen', () => {
  const [one, other] = [HASH, HASH.replace('0', '1')].map(
    (hash) => examineSecret(revoked(`web:${hash}`, [])).id,
  )
  expect([one, other]).toEqual([expect.any(String), one])
})
