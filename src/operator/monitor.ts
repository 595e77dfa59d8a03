/** The operator's probes and metrics. docs/reference/metrics.md lists the metrics. */
import type { Hono } from 'hono'
import { createProbes } from '../controller/probes.ts'
import type { AccountSet } from './account-set.ts'
import { readyCondition } from './pass/status.ts'

interface Source {
  readonly sets: () => readonly AccountSet[]
  readonly isReady: () => boolean
}

export function createMonitor({ sets, isReady }: Source): Hono {
  const probes = createProbes()
  const ready = probes.gauge({
    name: 'mintonce_accountset_ready',
    help: '1 if an AccountSet is ready, and 0 otherwise. The reason is that of the condition Ready.',
    labelNames: ['namespace', 'accountset', 'reason'],
  })
  const users = probes.gauge({
    name: 'mintonce_accountset_users',
    help: 'The users of an AccountSet that are Applied, Pending or Failed.',
    labelNames: ['namespace', 'accountset', 'state'],
  })
  const people = probes.gauge({
    name: 'mintonce_accountset_unapplied_people',
    help: "A team's people whose mint or revoke is Pending or Failed, up to 20. They do not affect readiness.",
    labelNames: ['namespace', 'accountset', 'team'],
  })
  const strays = probes.gauge({
    name: 'mintonce_accountset_stray_users',
    help: "The users that can log in, and have an AccountSet's note, but have no entry, up to 20.",
    labelNames: ['namespace', 'accountset'],
  })
  const readiness = {
    name: 'mintonce_accountset_operator_ready',
    help: '1 while the operator can watch AccountSets and their Secrets, and 0 otherwise.',
  }

  function measureSet({ metadata, status }: AccountSet): void {
    const labels = { namespace: metadata.namespace, accountset: metadata.name }
    const condition = readyCondition(status)
    ready.set({ ...labels, reason: condition?.reason ?? 'NotStarted' }, Number(condition?.status === 'True'))
    for (const state of ['Applied', 'Pending', 'Failed'] as const)
      users.set({ ...labels, state }, status?.users?.filter((user) => user.state === state).length ?? 0)
    for (const { name, unapplied = [] } of status?.teams ?? [])
      people.set({ ...labels, team: name }, unapplied.length)
    strays.set(labels, status?.strayUsers?.length ?? 0)
  }

  return probes.createApp({
    measure: () => sets().forEach(measureSet),
    isReady,
    readiness,
    kinds: 'AccountSets',
  })
}
