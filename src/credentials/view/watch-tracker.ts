/** The Credentials in one watch, and what the caller was told about each. */
import type { Applied } from '../../engines/applied.ts'
import type { Stored } from '../../engines/engine.ts'
import type { ObjectMeta } from '../../k8s/objects.ts'
import type { CredentialView, StoredCredential } from './view.ts'

export interface TrackedCredential {
  readonly stored: Stored
  /**
   * The view of the Credential. With its history, it takes most of the memory, so only the most recently tracked
   * Credentials keep it.
   */
  readonly view: CredentialView | undefined
  /** The condition that the caller was last told. It is missing while the Secret's own event is still to come. */
  readonly applied: Applied | undefined
  /** Whether the condition has changed, but the Credential could not be sent yet. */
  readonly isPostponed: boolean
}

type Entry = { -readonly [Key in keyof TrackedCredential]: TrackedCredential[Key] }

const KEPT_VIEWS = 500

const keyOf = ({ namespace, name }: ObjectMeta) => `${namespace}/${name}`
const keyIn = ({ namespace, secretName }: Stored) => keyOf({ namespace, name: secretName })
const sizeOf = (value: object | undefined): number => (value ? JSON.stringify(value).length : 0)

export type Tracker = ReturnType<typeof createTracker>

/**
 * Creates the tracker of one watch. `reserve` accounts for the memory, and returns false when the caller's watches hold
 * too much.
 */
export function createTracker(reserve: (bytes: number) => boolean) {
  const entries = new Map<string, Entry>()
  /** The entries that still have their view, oldest first. */
  const withView = new Set<Entry>()
  let isFull = false

  function dropView(entry: Entry): void {
    reserve(-sizeOf(entry.view))
    entry.view = undefined
    withView.delete(entry)
  }

  function remove(key: string): void {
    const entry = entries.get(key)
    if (!entry) return
    dropView(entry)
    reserve(-sizeOf(entry.stored) - (entry.applied?.message.length ?? 0))
    entries.delete(key)
  }

  function markSent(stored: Stored, applied: Applied): void {
    const entry = entries.get(keyIn(stored))
    if (!entry) return
    const more = applied.message.length - (entry.applied?.message.length ?? 0)
    if (!reserve(more)) isFull = true
    entry.applied = applied
    entry.isPostponed = false
  }

  return {
    isFull: () => isFull,
    filter: (matches: (credential: TrackedCredential) => boolean): readonly TrackedCredential[] =>
      [...entries.values()].filter(matches),
    get: (secret: ObjectMeta): TrackedCredential | undefined => entries.get(keyOf(secret)),
    set(secret: ObjectMeta, credential: StoredCredential | undefined): void {
      remove(keyOf(secret))
      if (!credential) return
      const { stored, view } = credential
      if (!reserve(sizeOf(stored) + sizeOf(view))) isFull = true
      const entry = { stored, view, applied: undefined, isPostponed: false }
      entries.set(keyOf(secret), entry)
      withView.add(entry)
    },
    /** Drops the oldest views beyond `KEPT_VIEWS`. Call it when the new Credentials have been sent. */
    dropOldViews(): void {
      for (const entry of withView) {
        if (withView.size <= KEPT_VIEWS) return
        dropView(entry)
      }
    },
    markSent,
    postpone(stored: Stored): void {
      const entry = entries.get(keyIn(stored))
      if (entry) entry.isPostponed = true
    },
    differs: (stored: Stored, { message }: Applied) =>
      entries.get(keyIn(stored))?.applied?.message !== message,
  }
}
