/** Writes the status that `status.ts` has built, and announces changes in Events and log lines. */
import { isDeepStrictEqual } from 'node:util'
import { withOthers } from '../../../src/core/lists.ts'
import {
  ACCOUNT_SET_API_VERSION,
  type AccountSet,
  type AccountSetStatus,
} from '../../../src/k8s/crds/account-set.ts'
import { fitMessage } from '../../core/fit-message.ts'
import { type EventContent, sendEvent } from '../../runtime/report.ts'
import type { OperatorServices } from './services.ts'
import { type Row, readyCondition, repeatedRepairsCondition, rowsOf } from './status.ts'

/** Limits the Events of one report, because one mistake can fail every user of an AccountSet. */
export const MAX_EVENTS = 10

/** Writes the status if it has changed, with up to `MAX_EVENTS` Events for what is new. Returns the resulting AccountSet. */
export async function report(
  services: OperatorServices,
  set: AccountSet,
  status: AccountSetStatus,
): Promise<AccountSet> {
  // The round trip through JSON drops undefined fields, which the stored status cannot have.
  if (isDeepStrictEqual(JSON.parse(JSON.stringify(status)), set.status)) return set
  const written = await services.cluster.setStatus(set, status)
  const allNews = [...findSecondWriter(set.status, status), ...findNews(set.status, status)]
  for (const news of allNews.slice(0, MAX_EVENTS)) await announce(services, set, news)
  return written
}

/**
 * Returns an Event if the condition RepeatedRepairs has just appeared. Its likely cause is a second writer to the
 * database.
 */
function findSecondWriter(
  before: AccountSetStatus | undefined,
  status: AccountSetStatus,
): readonly EventContent[] {
  const condition = repeatedRepairsCondition(status)
  if (condition === undefined || repeatedRepairsCondition(before) !== undefined) return []
  return [{ reason: 'RepeatedRepairs', note: condition.message, isWarning: true }]
}

/** Returns the Events for what is new in the status: a changed reason of the condition Ready, failures and warnings. */
function findNews(before: AccountSetStatus | undefined, status: AccountSetStatus): readonly EventContent[] {
  const known = new Map(allRowsOf(before).map((row) => [row.credential, row]))
  const rows = allRowsOf(status)
  const ofUsers = [...findNewFailures(known, rows), ...findNewWarnings(known, rows)]
  const ready = readyCondition(status)
  // A failed user has its own Event, and a pending one needs nobody's attention.
  const isAboutUsers = ready?.reason === 'UserFailed' || ready?.reason === 'UserPending'
  if (!ready || isAboutUsers || ready.reason === readyCondition(before)?.reason) return ofUsers
  return [{ reason: ready.reason, note: ready.message, isWarning: ready.status === 'False' }, ...ofUsers]
}

function allRowsOf(status: AccountSetStatus | undefined): readonly Row[] {
  const people = (status?.teams ?? []).flatMap(({ unapplied = [] }) => unapplied)
  return [...rowsOf(status ?? {}), ...people]
}

type RowsByCredential = ReadonlyMap<string, Row>

const findNewFailures = (known: RowsByCredential, rows: readonly Row[]): readonly EventContent[] =>
  rows.flatMap(({ credential, state, message }) => {
    const before = known.get(credential)
    const isNew = state === 'Failed' && (before?.state !== 'Failed' || before.message !== message)
    return isNew ? { reason: 'UserFailed', note: `${credential}: ${message ?? ''}`, isWarning: true } : []
  })

/** A warning that several users share gets one Event. */
function findNewWarnings(known: RowsByCredential, rows: readonly Row[]): readonly EventContent[] {
  const added = rows.flatMap(({ credential, warnings = [] }) =>
    warnings
      .filter((text) => !known.get(credential)?.warnings?.includes(text))
      .map((text) => ({ credential, text })),
  )
  return [...Map.groupBy(added, ({ text }) => text)].map(([text, [first, ...others]]) => ({
    reason: 'UserWarning',
    note: `${withOthers(first?.credential ?? '', others.length)}: ${text}`,
    isWarning: true,
  }))
}

/** Logs the change and creates its Event. */
export async function announce(
  services: OperatorServices,
  set: AccountSet,
  news: EventContent,
): Promise<void> {
  const { namespace, name, uid } = set.metadata
  services.log(news.isWarning ? 'warn' : 'info', 'account_set', {
    accountSet: `${namespace}/${name}`,
    reason: news.reason,
    message: news.note,
  })
  const regarding = { apiVersion: ACCOUNT_SET_API_VERSION, kind: 'AccountSet', namespace, name, uid }
  await sendEvent(
    services,
    services.instance,
    { action: 'Apply', regarding },
    { ...news, note: fitMessage(news.note, MAX_EVENT_BYTES, SEE_STATUS) },
  )
}

const MAX_EVENT_BYTES = 1024
const SEE_STATUS = "… The AccountSet's status has the whole message."
