/**
 * Tells the Login controller when an account changes. If the mint service is behind an APIService, the controller watches
 * the Credentials. With `--server`, such a watch would keep the mint service from scaling to zero, so the controller
 * watches the metadata of the account Secrets instead.
 */
import { hash } from 'node:crypto'
import type { KubernetesObject } from '@kubernetes/client-node'
import type { Credential } from '../../src/client/client.ts'
import type { Fetch, Log } from '../../src/core/deps.ts'
import { ACCOUNT_LABEL, TEAM_LABEL } from '../../src/core/labels.ts'
import { isFresh } from '../../src/core/time-limit.ts'
import { joinPath, toScopeSegments } from '../../src/k8s/names.ts'
import { secretsPath } from '../k8s/paths.ts'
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

/**
 * The callbacks for a changed account. `isUrgent` is false for an object that the watch has not seen before, or does not
 * track. Any other change is urgent, because it may be a revocation.
 */
interface Listeners {
  /** Called with `deliverTo` of a changed Credential: the `NAMESPACE/NAME` of its Login, or empty if it names none. */
  readonly onCredential: (login: string, isUrgent: boolean) => void
  /** Called with the `NAMESPACE/NAME` of an account whose Secret has changed. Only its Credential shows what changed. */
  readonly onSecret: (account: string, isUrgent: boolean) => void
}

/** How long the controller stays unready after an overloaded mint service rejects its watch. It spans the next attempt. */
const OVERLOAD_MS = 60_000
/** The most accounts to track in one namespace: two for each Login that the namespace can have. */
const MAX_ACCOUNTS = 4000
/** A label selector that excludes the accounts of team members, which no Login uses. */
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
    /**
     * Whether the watches report every change to a Credential. Never true for watches on account Secrets, because a Secret
     * does not show what the engine reports.
     */
    areComplete: (): boolean =>
      watchedGroup !== undefined &&
      informers.size > 0 &&
      [...informers.values()].every(({ isConnected }) => isConnected()),
    isOverloaded: (): boolean => isFresh(overloadedAt, OVERLOAD_MS, now()),
  }
}

/** The maximum length of a Login's `NAMESPACE/NAME`. */
const MAX_KEY_LENGTH = 127

/**
 * The fields that the watch compares to detect a change. The version is not enough: an engine's report changes `conditions`
 * and `setElsewhere` (a user has a password that mintonce does not store) without a new version.
 */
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
