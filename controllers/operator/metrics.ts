/** The operator's probes and metrics. docs/reference/metrics.md lists the metrics. */
import type { Hono } from 'hono'
import { type AccountSet, listCredentials } from '../../src/k8s/crds/account-set.ts'
import type { PasswordTime } from '../databases/admin-secret/rotation.ts'
import { createProbes } from '../runtime/probes.ts'
import { readyCondition, repeatedRepairsCondition } from './reconcile/status.ts'

interface Source {
  readonly sets: () => readonly AccountSet[]
  /** How many repairs this process has made for the AccountSet. */
  readonly countRepairs?: (set: AccountSet) => number
  readonly findAdminPasswordTime?: (set: AccountSet) => PasswordTime | undefined
  readonly isReady: () => boolean
}

/**
 * Counts the accounts that remain in the status although their entry was removed. Such an account leaves the status
 * when its user is locked and its Secret is deleted.
 */
function countRemovedAccounts({ metadata, spec, status }: AccountSet): number {
  const listed = (spec.accounts ?? []).flatMap((account) => listCredentials(metadata.name, account))
  const usernames = new Map(listed.map(({ credential, username }) => [credential, username]))
  return (status?.users ?? []).filter(({ credential, username }) => usernames.get(credential) !== username)
    .length
}

export function createMetricsApp({ sets, countRepairs, findAdminPasswordTime, isReady }: Source): Hono {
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
    help: 'Team members whose new password or revocation is Pending or Failed, up to 20. They do not affect readiness.',
    labelNames: ['namespace', 'accountset', 'team'],
  })
  const strays = probes.gauge({
    name: 'mintonce_accountset_stray_users',
    help: "The users without an entry that can log in, and have an AccountSet's ownership marker or the name of a former user, up to 20.",
    labelNames: ['namespace', 'accountset'],
  })
  const removed = probes.gauge({
    name: 'mintonce_accountset_removed_accounts',
    help: 'The accounts that still exist although their entry was removed, usually because a Login has not revoked their password.',
    labelNames: ['namespace', 'accountset'],
  })
  const repairs = probes.counter({
    name: 'mintonce_accountset_repairs_total',
    help: "The changes to an AccountSet's users that something else made, and that this process has undone.",
    labelNames: ['namespace', 'accountset'],
  })
  const repeatedRepairs = probes.gauge({
    name: 'mintonce_accountset_repeated_repairs',
    help: '1 while an AccountSet has the condition RepeatedRepairs, and 0 otherwise.',
    labelNames: ['namespace', 'accountset'],
  })
  const adminPasswordAge = probes.gauge({
    name: 'mintonce_accountset_admin_password_age_seconds',
    help: 'Time since rotate-admin changed the admin password, or else since the admin Secret was created. The source is rotation or creation.',
    labelNames: ['namespace', 'accountset', 'source'],
  })
  const readiness = {
    name: 'mintonce_accountset_operator_ready',
    help: '1 while the operator can watch AccountSets and their Secrets, and 0 otherwise.',
  }

  function measureSet(set: AccountSet): void {
    const { metadata, status } = set
    const labels = { namespace: metadata.namespace, accountset: metadata.name }
    const condition = readyCondition(status)
    ready.set({ ...labels, reason: condition?.reason ?? 'NotStarted' }, Number(condition?.status === 'True'))
    for (const state of ['Applied', 'Pending', 'Failed'] as const)
      users.set({ ...labels, state }, status?.users?.filter((user) => user.state === state).length ?? 0)
    for (const { name, unapplied = [] } of status?.teams ?? [])
      people.set({ ...labels, team: name }, unapplied.length)
    strays.set(labels, status?.strayUsers?.length ?? 0)
    removed.set(labels, countRemovedAccounts(set))
    repairs.inc(labels, countRepairs?.(set) ?? 0)
    repeatedRepairs.set(labels, Number(repeatedRepairsCondition(status) !== undefined))
    const time = findAdminPasswordTime?.(set)
    if (time) adminPasswordAge.set({ ...labels, source: time.source }, (Date.now() - time.at) / 1000)
  }

  function measure(): void {
    // The counter is rebuilt for each scrape, which drops deleted AccountSets. Every other AccountSet has a sample even at
    // zero, so that Prometheus's increase() sees its first repair.
    repairs.reset()
    sets().forEach(measureSet)
  }

  return probes.createApp({
    measure,
    isReady,
    readiness,
    kinds: 'AccountSets',
  })
}
