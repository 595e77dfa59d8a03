/** Finds the readers of login Secrets. The Logins of a namespace share its lists, and all namespaces share one budget. */

import { CallError, unless } from '../../controller/call-error.ts'
import { createTurns } from '../../controller/gate.ts'
import { readList } from '../../controller/responses.ts'
import type { Fetch } from '../../core/deps.ts'
import type { Json } from '../../core/json.ts'
import { isFresh, nextTurn } from '../../core/time-limit.ts'
import type { Name } from '../login.ts'
import { type Reader, toReaders } from './readers.ts'

const KINDS = [
  { kind: 'Pod', root: '/api/v1', query: { fieldSelector: 'status.phase!=Succeeded,status.phase!=Failed' } },
  { kind: 'Deployment', root: '/apis/apps/v1', query: {} },
  { kind: 'StatefulSet', root: '/apis/apps/v1', query: {} },
  { kind: 'DaemonSet', root: '/apis/apps/v1', query: {} },
  { kind: 'CronJob', root: '/apis/batch/v1', query: {} },
]

const MIB = 2 ** 20
/** An ordinary reader takes about 350 bytes. */
const MAX_BYTES = { ofSecret: 4 * MIB, ofAll: 16 * MIB }
const SMALL_BYTES = 64 * 1024
/** Longer than any caller's `maxAgeMs`. */
const KEPT_MS = 30_000

/** The readers of one Secret. They are kept as JSON, which is compact and has a known size. */
interface Found {
  texts: string[]
  bytes: number
  /** They did not fit into the budget. */
  isDropped: boolean
}

/** One round of the five lists in one namespace. */
interface Survey {
  /** By the Secret's name. Readers of other Secrets are not kept. */
  readonly found: Map<string, Found>
  readonly done: Promise<void>
  bytes: number
  begunAt?: number
}

export interface ReaderOptions {
  /** The Secrets of a namespace's Logins. Their passes can then use lists that another Login has asked for. */
  readonly secretsIn?: (namespace: string) => readonly string[]
  readonly now?: () => number
}

export function createReaderLists(
  fetch: Fetch,
  { secretsIn = () => [], now = () => performance.now() }: ReaderOptions,
) {
  const takeTurn = createTurns()
  /** By namespace. A survey is in one of these, or it has failed or been forgotten. */
  const waiting = new Map<string, Survey>()
  const running = new Map<string, Survey>()
  const finished = new Map<string, Survey>()
  /** Of the running and the finished surveys. */
  let allBytes = 0

  function forget(namespace: string): void {
    allBytes -= finished.get(namespace)?.bytes ?? 0
    finished.delete(namespace)
  }

  function drop(survey: Survey, found: Found): void {
    allBytes -= found.bytes
    survey.bytes -= found.bytes
    Object.assign(found, { texts: [], bytes: 0, isDropped: true })
  }

  /** Finished lists go first, because they can be read again. Then the namespace that takes the most loses a Secret. */
  function makeRoom(): void {
    for (const namespace of finished.keys()) if (allBytes > MAX_BYTES.ofAll) forget(namespace)
    while (allBytes > MAX_BYTES.ofAll) {
      const survey = largest(running.values())
      drop(survey, largest(survey.found.values()))
    }
  }

  function keep(survey: Survey, secret: string, reader: Reader): void {
    const found = survey.found.get(secret)
    if (!found || found.isDropped) return
    const text = JSON.stringify(reader)
    found.texts.push(text)
    found.bytes += text.length
    survey.bytes += text.length
    allBytes += text.length
    if (found.bytes > MAX_BYTES.ofSecret) drop(survey, found)
    if (allBytes > MAX_BYTES.ofAll) makeRoom()
  }

  async function listKinds(namespace: string, survey: Survey, onBytes: (bytes: number) => void) {
    for (const { kind, root, query } of KINDS) {
      const what = `${kind.toLowerCase()}s`
      const onItem = (object: Json) => {
        for (const [secret, reader] of toReaders(kind, object)) keep(survey, secret, reader)
      }
      const list = readList(fetch, {
        what,
        path: `${root}/namespaces/${namespace}/${what}`,
        query,
        onItem,
        onBytes,
      })
      // The roles of earlier versions do not have this right, and CronJobs only matter for the checks.
      await (kind === 'CronJob' ? list.catch(unless(403)) : list)
    }
  }

  async function run(namespace: string, survey: Survey): Promise<void> {
    const endTurn = await takeTurn(namespace)
    waiting.delete(namespace)
    forget(namespace)
    running.set(namespace, survey)
    survey.begunAt = now()
    for (const secret of secretsIn(namespace)) want(survey, secret)
    let bytesRead = 0
    try {
      await listKinds(namespace, survey, (bytes) => {
        bytesRead += bytes
      })
      finished.set(namespace, survey)
      setTimeout(forgetIfOld, KEPT_MS, namespace, survey.begunAt).unref()
    } catch (error) {
      allBytes -= survey.bytes
      throw error
    } finally {
      running.delete(namespace)
      endTurn(bytesRead)
    }
  }

  /** Gets a time and not the survey, so that the timer does not keep a forgotten survey in memory. */
  function forgetIfOld(namespace: string, begunAt: number): void {
    if (finished.get(namespace)?.begunAt === begunAt) forget(namespace)
  }

  function findRecent({ namespace, name }: Name, maxAgeMs: number): Survey | undefined {
    const latest = running.get(namespace) ?? finished.get(namespace)
    return latest?.found.has(name) && isFresh(latest.begunAt, maxAgeMs, now()) ? latest : undefined
  }

  /** The survey that has not begun yet. */
  function joinNext({ namespace, name }: Name): Survey {
    let survey = waiting.get(namespace)
    if (!survey) {
      const { promise: done, resolve, reject } = Promise.withResolvers<void>()
      survey = { found: new Map(), done, bytes: 0 }
      waiting.set(namespace, survey)
      run(namespace, survey).then(resolve, reject)
    }
    want(survey, name)
    return survey
  }

  /**
   * The unfinished pods, the workloads and the CronJobs that name the Secret. The lists are begun after this call, or at
   * most `maxAgeMs` before it. A revoke relies on that.
   */
  return async function findReaders(secret: Name, maxAgeMs = 0): Promise<readonly Reader[]> {
    const survey = findRecent(secret, maxAgeMs) ?? joinNext(secret)
    await survey.done
    const found = survey.found.get(secret.name)
    if (!found || found.isDropped)
      throw new CallError(
        `too many or too large pods and workloads name Secret ${secret.name}: the helper keeps at most ${MAX_BYTES.ofSecret / MIB} MiB about them, and less while other Logins need the room. Delete those that you do not need, or divide them among several Logins`,
      )
    // All callers wake up together. A large result waits, so that they do not all parse theirs at once.
    if (found.bytes > SMALL_BYTES) await nextTurn()
    return found.texts.map((text) => JSON.parse(text))
  }
}

function want({ found }: Survey, secret: string): void {
  if (!found.has(secret)) found.set(secret, { texts: [], bytes: 0, isDropped: false })
}

const largest = <T extends { readonly bytes: number }>(all: Iterable<T>): T =>
  [...all].reduce((most, other) => (other.bytes > most.bytes ? other : most))
