/**
 * Imitates Strimzi's user operator 1.2.0, for users with SCRAM and a password from a Secret. It watches KafkaUsers, but
 * not the Secrets that they name: it reads those again only when it reconciles all users.
 */
import { type Admin, type Anything, decode } from '../support/kube.ts'
import type { Engine } from './engine.ts'

/** The default of STRIMZI_FULL_RECONCILIATION_INTERVAL_MS. */
export const RECONCILE_ALL_MS = 120_000

export const kafkaUsersIn = (namespace: string) =>
  `/apis/kafka.strimzi.io/v1/namespaces/${namespace}/kafkausers`

export function imitateStrimzi(admin: Admin, namespace: string, kafka: Engine) {
  const secrets = `/api/v1/namespaces/${namespace}/secrets`
  const seenVersions = new Map<string, string>()

  async function reconcile(user: Anything): Promise<void> {
    const { metadata, spec } = user
    seenVersions.set(metadata.name, metadata.resourceVersion)
    const { name, key } = spec.authentication.password.valueFrom.secretKeyRef
    const password = (await admin.find(`${secrets}/${name}`))?.data?.[key]
    // Without one, the KafkaUser is not ready, and the broker is left alone.
    if (!password) return
    await kafka.apply(metadata.name, decode(password))
    await writeCopy(user, password)
  }

  /** The copy has the user's name, and replaces any Secret with that name. */
  async function writeCopy(
    { apiVersion, kind, metadata: { name, uid, labels } }: Anything,
    password: string,
  ) {
    const ownerReferences = [{ apiVersion, kind, name, uid, controller: false, blockOwnerDeletion: true }]
    const copy = { metadata: { name, labels, ownerReferences }, data: { password } }
    const path = `${secrets}/${name}`
    if (await admin.find(path)) await admin.change(path, (secret) => Object.assign(secret, copy))
    else await admin.create(secrets, copy)
  }

  const listUsers = async (): Promise<readonly Anything[]> => (await admin.get(kafkaUsersIn(namespace))).items
  return {
    /** What its watch does: it reconciles the KafkaUsers that are new or have changed. */
    async reconcileChanged(): Promise<void> {
      for (const user of await listUsers()) {
        if (seenVersions.get(user.metadata.name) !== user.metadata.resourceVersion) await reconcile(user)
      }
    },
    async reconcileAll(): Promise<void> {
      for (const user of await listUsers()) await reconcile(user)
    },
  }
}
