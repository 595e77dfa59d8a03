/**
 * Checks that the accounts of a Login act as one role. In PostgreSQL, a table belongs to the role that created it, so
 * two alternating accounts could not otherwise use each other's tables (docs/databases/using-cloudnativepg.md).
 */

import { identifier } from '../../controllers/databases/postgresql/client.ts'
import { finding } from '../../src/core/finding.ts'
import { textAt } from '../../src/core/json.ts'
import { parseServiceHost } from '../../src/core/service-host.ts'
import type { Sentence } from '../../src/engines/engine.ts'
import { keyOf } from '../../src/engines/lookup.ts'
import { distinct, quote } from '../shared/manifests/sentences.ts'
import type { Entry } from './entry.ts'
import type { DeclaredAccount } from './find-accounts.ts'
import type { Input } from './input.ts'
import type { LoginManifest } from './login-manifest.ts'
import { failed, type Outcome } from './outcome.ts'
import { ANY, SELF } from './role-statements.ts'

const PAGE = '(docs/databases/using-cloudnativepg.md)'

/** The annotation of a Login that lists, with commas, the users whose role was set outside any manifest. */
const ROLE_SET_FOR = 'delivery.credentials.cozystack.io/role-set-for'

export function checkTableOwner(
  login: LoginManifest,
  accounts: readonly DeclaredAccount[],
  input: Input,
): Outcome {
  const unset = accounts.filter(
    (account) => !account.isOfAccountSet && !hasDefaultRole(account, login, input),
  )
  const statements = unset.map(
    ({ username }) => `ALTER ROLE ${identifier(username)} SET role = ${findOwner(accounts)}`,
  )
  const run = `run ${statements.join('; ')}`
  const dropped = findDroppedOptions(login, input)
  if (unset.length === 0)
    return {
      problems: [],
      warnings: dropped.map((cause) =>
        finding('RoleOptionDropped', cause, 'remove that option, since the database sets the role'),
      ),
    }
  if (dropped.length > 0)
    return failed(
      dropped.map((cause) =>
        finding(
          'RoleOptionDropped',
          `${cause}, so new tables may get the wrong owner`,
          `remove that option, and ${run} ${PAGE}`,
        ),
      ),
    )

  const takeTurns = accounts.length > 1 && accounts.every(isInPostgres)
  if (!takeTurns || setsRoleOnConnect(login)) return { problems: [], warnings: [] }
  const warning = finding(
    'NoSharedRole',
    `no ${input.isLive ? 'object in the cluster' : 'manifest'} shows that the accounts act as one role. Unless the database has that setting, PostgreSQL denies each account the tables that the other creates`,
    `${run} ${PAGE}`,
  )
  return { problems: [], warnings: [warning] }
}

const isInPostgres = ({ format, roles }: DeclaredAccount): boolean =>
  format === 'scram-sha-256' || roles.length > 0

/** The role that all accounts belong to, if there is exactly one. PostgreSQL's predefined roles own no tables. */
function findOwner(accounts: readonly DeclaredAccount[]): string {
  const [first = [], ...others] = accounts.map(({ roles }) =>
    roles.flatMap(({ postgres }) => postgres?.memberOf ?? []),
  )
  const common = distinct(first).filter(
    (role) => !role.startsWith('pg_') && others.every((memberOf) => memberOf.includes(role)),
  )
  const [owner] = common
  return owner && common.length === 1 ? identifier(owner) : 'OWNER'
}

/** Whether the input shows that the database sets the role for this account. */
function hasDefaultRole({ username, roles }: DeclaredAccount, login: LoginManifest, input: Input): boolean {
  const alters = ({ alteredRoles }: Entry) => alteredRoles.has(username) || alteredRoles.has(ANY)
  const isSetByOperator = roles.some(({ postgres, entry, namespace }) => {
    const clusters = input.objects(keyOf('Cluster', postgres?.cluster), namespace, 1)
    return postgres?.hasDefaultRole || [entry, ...clusters].some(alters)
  })
  const isSetByScript = [login.namespace, login.accountNamespace].some((namespace) =>
    [username, ANY].some((role) => input.roleScripts(role, namespace, 1).length > 0),
  )
  const isSetByApplication = input
    .workloads(login.secretName, login.namespace)
    .some(({ alteredRoles }) => alteredRoles.has(SELF))
  return isSetByOperator || isSetByScript || isSetByApplication || readRoleSetFor(login).includes(username)
}

function readRoleSetFor({ object }: LoginManifest): readonly string[] {
  const list = textAt(object, 'metadata', 'annotations', ROLE_SET_FOR) ?? ''
  return list.split(',').map((username) => username.trim())
}

const POSTGRES_URL = /^(?:jdbc:)?postgres(?:ql)?(?:\+\w+)?:\/\/(?:[^/?]*@)?([^/?]*)/
const SETS_ROLE = /(\b|%20|-c)role(=|%3D)/i

/**
 * Whether a connection option sets the role. A URI or a connection string has it in `options`. A value by itself, as
 * for PGOPTIONS, starts with a dash.
 */
const hasRoleOption = (value: string): boolean => SETS_ROLE.test(value) && /options=|^\s*-/i.test(value)

/** The hosts in a URI, a connection string, or a key such as PGHOST. */
function findHosts(key: string, value: string): readonly string[] {
  const lists = [
    POSTGRES_URL.exec(value)?.[1],
    /(?:^|[\s?&;])host\s*=\s*'?([\w.,:-]+)/i.exec(value)?.[1],
    /host|server|addr/i.test(key) && /^[\w.,:-]+$/.test(value) && value,
  ]
  return distinct(lists).flatMap((list) => list.split(',').map((host) => host.replace(/:\d*$/, '')))
}

/** Whether the client asks for the role in every connection, so that the database need not set it. */
function setsRoleOnConnect({ data }: LoginManifest): boolean {
  const values = Object.values(data)
  const urls = values.filter((value) => POSTGRES_URL.test(value))
  const hasOther = values.some((value) => !POSTGRES_URL.test(value) && hasRoleOption(value))
  return hasOther || (urls.length > 0 && urls.every(hasRoleOption))
}

/**
 * Describes each key whose role option goes through a Pooler. CloudNativePG tells PgBouncer to ignore `options`, so the
 * client gets no error.
 */
function findDroppedOptions({ data, namespace }: LoginManifest, input: Input): readonly string[] {
  const allHosts = Object.entries(data).flatMap(([key, value]) => findHosts(key, value))
  const findCause = ([key, value]: readonly [string, string]): Sentence => {
    if (!hasRoleOption(value)) return undefined
    const ownHosts = findHosts(key, value)
    const hosts = ownHosts.length > 0 ? ownHosts : allHosts
    const [pooler] = hosts.flatMap((host) => findPoolers(host, namespace, input))
    return (
      pooler &&
      `spec.secret.data[${quote(key)}] sets the role with an option that Pooler ${quote(pooler.name)} silently drops`
    )
  }
  return distinct(Object.entries(data).map(findCause))
}

/** Finds the Pooler behind a host. A Pooler has a Service with its name. */
function findPoolers(host: string, ownNamespace: string | undefined, input: Input): readonly Entry[] {
  const service = parseServiceHost(host)
  return service ? input.objects(keyOf('Pooler', service.name), service.namespace ?? ownNamespace, 1) : []
}
