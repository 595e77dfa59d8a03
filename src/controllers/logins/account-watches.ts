/**
 * Tells the Login controller when an account changes. Behind an APIService, it watches the Credentials. With `--server`,
 * that would keep the mint service from scaling to zero, so it watches the metadata of the account Secrets instead.
 */
import { hash } from 'node:crypto'
import type { KubernetesObject } from '@kubernetes/client-node'
import type { Credential } from '../../client/client.ts'
import type { Fetch, Log } from '../../core/deps.ts'
import { ACCOUNT_LABEL, TEAM_LABEL } from '../../core/labels.ts'
import { isFresh } from '../../core/time-limit.ts'
import { secretsPath } from '../../k8s/client/paths.ts'
import { joinPath, toScopeSegments } from '../../k8s/names.ts'
import { startInformer } from '../runtime/informer.ts'

export interface AccountWatchOptions {
  /** Calls the Kubernetes API. */
  readonly fetch: Fetch
  /** The API group in which to watch Credentials. Undefined to watch the account Secrets. */
  readonly watchedGroup: string | undefined
  readonly resyncMs: number
  readonly now: () => number
  readonly log: Log
  readonly signal: AbortSignal
}

/** `isUrgent` is false for an object that is only new to the watch. Any other change may be a revocation. */
interface Listeners {
  /** Gets the `NAMESPACE/NAME` of the Login that a Credential names. */
  readonly onCredential: (login: string, isUrgent: boolean) => void
  /** Gets the `NAMESPACE/NAME` of the account. The change is only a reason to read its Credential. */
  readonly onSecret: (account: string, isUrgent: boolean) => void
}

/** How long the controller is unready after the mint service has had no room for its watch. It covers the next attempt. */
const OVERLOAD_MS = 60_000
/** Two for each Login that a namespace can have. */
const MAX_ACCOUNTS = 4000
/** No Login uses the account of a person. */
const WITHOUT_TEAMS = `!${TEAM_LABEL}`

export function createAccountWatches(options: AccountWatchOptions, { onCredential, onSecret }: Listeners) {
  const { watchedGroup, resyncMs, now } = options
  let overloadedAt: number | undefined
  const informers = new Map<string | undefined, ReturnType<typeof startInformer>>()

  const watchCredentials = (group: string, namespace: string | undefined) =>
    startInformer(options, {
      path: joinPath('apis', group, 'v1alpha1', ...toScopeSegments(namespace), 'credentials'),
      labelSelector: WITHOUT_TEAMS,
      wantsHeartbeat: true,
      keep: summarizeCredential,
      maxPerNamespace: MAX_ACCOUNTS,
      onChange: ({ deliverTo }, _isDeleted, isNew) => onCredential(deliverTo, !isNew),
      onExcess: ({ deliverTo }) => onCredential(deliverTo, false),
      onOverload: () => {
        overloadedAt = now()
      },
    })

  const watchSecrets = (namespace: string | undefined) =>
    startInformer(options, {
      path: secretsPath(namespace),
      labelSelector: `${ACCOUNT_LABEL}=true,${WITHOUT_TEAMS}`,
      isMetadataOnly: true,
      // With chosen namespaces, the controller may read Secrets only where its Logins are.
      ifForbidden: { retryMs: resyncMs, effect: 'a revocation there is noticed only at the next resync' },
      keep: summarizeAccountSecret,
      maxPerNamespace: MAX_ACCOUNTS,
      onChange: ({ account }, _isDeleted, isNew) => onSecret(account, !isNew),
      onExcess: ({ account }) => onSecret(account, false),
    })

  return {
    /** Starts the watch for a namespace, or for all of them, unless it is running. */
    watch(namespace: string | undefined): void {
      if (informers.has(namespace)) return
      informers.set(
        namespace,
        watchedGroup ? watchCredentials(watchedGroup, namespace) : watchSecrets(namespace),
      )
    },
    /** Whether every change to a Credential is reported. A Secret does not show what the engine reports. */
    areComplete: (): boolean =>
      watchedGroup !== undefined &&
      informers.size > 0 &&
      [...informers.values()].every(({ isConnected }) => isConnected()),
    isOverloaded: (): boolean => isFresh(overloadedAt, OVERLOAD_MS, now()),
  }
}

/** A namespace, a slash and a Login's name. */
const MAX_KEY_LENGTH = 127

/** The engine's report changes the status, but not the version. */
const summarizeCredential = ({ metadata, spec: { deliverTo = '' }, status }: Credential) => ({
  version: metadata.resourceVersion,
  deliverTo: deliverTo.length <= MAX_KEY_LENGTH ? deliverTo : '',
  conditions: hash('sha256', JSON.stringify(status.conditions ?? [])),
  isSetElsewhere: status.password.setElsewhere,
})

const summarizeAccountSecret = ({ metadata }: KubernetesObject) => ({
  version: metadata?.resourceVersion,
  account: `${metadata?.namespace}/${metadata?.name?.replace(/\.account$/, '')}`,
})
