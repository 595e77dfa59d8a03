/** Reads the accounts behind Logins and AccountSets, whose own status lags behind while their controller is down. */
import { useMemo, useRef } from 'hono/jsx/dom'
import { type Judged, judgeAll } from '../accounts/judged.ts'
import { useWebUi } from '../context.ts'
import { isForbidden } from '../failures.ts'
import { ifCurrent, useLive } from '../live.ts'
import { LIST_PACE } from '../poll.ts'

/** The accounts of these namespaces, as far as they can be listed now. The empty name stands for all namespaces. */
export function useAccounts(namespaces: readonly string[]): readonly Judged[] {
  const { api } = useWebUi()
  const distinct = [...new Set(namespaces)].sort()
  // The mint service logs each denial, so none is repeated.
  const denied = useRef(new Set<string>())
  async function list(namespace: string) {
    if (denied.current?.has(namespace)) return []
    const answer = await api.credentials.list(namespace)
    if (!answer.ok && isForbidden(answer.failure)) denied.current?.add(namespace)
    return answer.ok ? answer.value : []
  }
  const read = async () =>
    ({ ok: true, value: (await Promise.all(distinct.map(list))).flat(), warnings: [] }) as const
  const listed = ifCurrent(useLive(read, LIST_PACE, JSON.stringify(distinct)))
  return useMemo(() => judgeAll(listed ?? [], api.now()), [listed])
}
