/** The AccountSet and Login manifests in the import folder. */

import { UNTIL_FINISH } from '../../../controllers/core/stored-phrases.ts'
import { ACCOUNT_SET_API_VERSION, type TeamSpec } from '../../../src/k8s/crds/account-set.ts'
import type { LoginSpec } from '../../../src/k8s/crds/login.ts'
import { titleOf } from '../cluster/workloads.ts'
import { secretDataOf } from '../deployment/secret-keys.ts'
import { type Application, type Entry, titlesOf } from '../plan.ts'
import type { Proposal } from '../proposal.ts'
import { listOf } from '../wording.ts'
import { comment, fields, flow, item, textOf, under } from './yaml.ts'

export const LOGINS_FILE = 'logins.yaml'
/** The file with the Logins as they are after `finish`. It exists only if an application keeps its user. */
export const FINAL_LOGINS_FILE = 'last-step/logins.yaml'

const headOf = (kind: string, name: string, namespace: string): readonly string[] =>
  fields({ apiVersion: ACCOUNT_SET_API_VERSION, kind, metadata: { name, namespace } })

function writeEntry({ account, comments, isCommentedOut }: Entry): readonly string[] {
  return [
    ...comments.map(comment),
    ...(isCommentedOut ? [comment(`- ${flow(account)}`)] : item(fields(account))),
  ]
}

export function writeAccountSet(proposal: Proposal): string {
  const { name, namespace, server, owners = [], entries, exclusions, suspects } = proposal
  const accounts = entries.flatMap(writeEntry)
  const hasAccounts = entries.some(({ isCommentedOut }) => !isCommentedOut)
  const leftOut = [
    ...exclusions.map((each) => `Not moved: ${listOf(titlesOf(each))}. ${each.reason}`),
    ...suspects.map(
      ({ workload, username, reason }) =>
        `Possible client of ${username}: ${titleOf(workload)}. Not moved, because ${reason}.`,
    ),
  ]
  const team = entries.some(({ account }) => account.name === 'analysts') ? 'readers' : 'analysts'
  return textOf([
    ...headOf('AccountSet', name, namespace),
    ...under('spec', [
      ...under('server', fields({ ...server, ...(owners.length > 0 && { owners }) })),
      ...(hasAccounts ? under('accounts', accounts) : accounts),
      ...leftOut.map(comment),
      comment('A team gives each of its people their own user. See docs/people/teams.md.'),
      '# teams:',
      `#   - ${flow({ name: team, access: 'read', maxTTL: '8h' } satisfies TeamSpec)}`,
    ]),
  ])
}

export const keepsUser = ({ strategy }: Pick<Application, 'strategy'>): boolean =>
  strategy === 'keep' || strategy === 'dual-password'

export function writeLogins(proposal: Proposal, isFinal: boolean): string {
  const postponed = isFinal ? [] : proposal.applications.filter(({ strategy }) => strategy === 'keep')
  const notes = postponed.map(
    ({ login }) =>
      `${UNTIL_FINISH} the Login ${login} is in ${FINAL_LOGINS_FILE}, because creating it replaces the password.\n`,
  )
  const logins = proposal.applications.filter((each) => !postponed.includes(each))
  return (
    notes.join('') + logins.map((application) => writeLogin(proposal, application, isFinal)).join('---\n')
  )
}

function writeLogin({ name, namespace }: Proposal, application: Application, isFinal: boolean): string {
  const credential = `${name}.${application.name}`
  const isDual = application.strategy === 'dual-password'
  const isWaiting = isDual && !isFinal
  let names = [`${credential}-a`, `${credential}-b`]
  if (application.strategy === 'keep') names = [credential]
  if (isWaiting) names = [`${credential}-b`]
  return textOf([
    ...headOf('Login', application.login, application.namespace),
    ...under('spec', [
      ...(isWaiting
        ? [
            `${UNTIL_FINISH} do not list ${credential}-a. It holds the current password, which a rotation would replace.`,
          ]
        : []),
      ...fields({ credentials: { namespace, names } } satisfies LoginSpec),
      ...under('secret', under('data', fields(secretDataOf(application)))),
      ...(isDual && isFinal ? fields({ rotation: { request: 1 } } satisfies Partial<LoginSpec>) : []),
    ]),
  ])
}
