/** The files of the folder. None holds a password. */
import { ACCOUNT_SET_API_VERSION } from '../../operator/account-set.ts'
import type { Application } from '../plan.ts'
import {
  applicationsKeepingUser,
  credentialsOf,
  dataOf,
  type Patch,
  type Proposal,
  patchesOf,
} from '../proposal.ts'
import { oneLine } from '../wording.ts'
import { writePsqlScript } from './psql-script.ts'
import { FINAL_LOGINS, type Step } from './steps.ts'
import { comment, fields, flow, item, under } from './yaml.ts'

/** The contents by their paths within the folder. */
export type Files = ReadonlyMap<string, string>

const textOf = (lines: readonly string[]): string => `${lines.join('\n')}\n`

export function toFiles(proposal: Proposal, steps: readonly Step[]): Files {
  const files = new Map([['accountset.yaml', writeAccountSet(proposal)]])
  if (proposal.applications.length > 0) files.set('logins.yaml', writeLogins(proposal, false))
  // With this ending, `mintonce check FOLDER/*.yaml` gets only files that it can check.
  files.set('kustomization.yml', writeKustomization([...files.keys()]))
  for (const patch of patchesOf(proposal)) files.set(patch.file, writePatch(patch))
  if (applicationsKeepingUser(proposal).length > 0) files.set(FINAL_LOGINS, writeLogins(proposal, true))
  if (proposal.handover) {
    files.set('handover.sql', proposal.handover.sql)
    files.set('psql.sh', writePsqlScript(proposal, proposal.handover.runsAs))
  }
  return files.set('README.md', writeReadme(proposal, steps))
}

const writeKustomization = (resources: readonly string[]): string =>
  textOf(fields({ apiVersion: 'kustomize.config.k8s.io/v1beta1', kind: 'Kustomization', resources }))

const headOf = (kind: string, name: string, namespace: string): readonly string[] =>
  fields({ apiVersion: ACCOUNT_SET_API_VERSION, kind, metadata: { name, namespace } })

function writeAccountSet({ name, namespace, server, owners = [], entries }: Proposal): string {
  const accounts = entries.flatMap(({ account, comments }) => [
    ...comments.map(comment),
    ...item(fields(account)),
  ])
  const team = entries.some(({ account }) => account.name === 'analysts') ? 'readers' : 'analysts'
  return textOf([
    ...headOf('AccountSet', name, namespace),
    ...under('spec', [
      ...under('server', fields({ ...server, ...(owners.length > 0 && { owners }) })),
      ...under('accounts', accounts),
      comment('A team gives each of its people their own user. See docs/teams.md.'),
      '# teams:',
      `#   - ${flow({ name: team, access: 'read', maxTTL: '8h' })}`,
    ]),
  ])
}

function writeLogins(proposal: Proposal, isFinal: boolean): string {
  function writeLogin(application: Application): string {
    const [first, second] = credentialsOf(proposal, application)
    const keepsUser = applicationsKeepingUser(proposal).includes(application)
    const isWaiting = keepsUser && !isFinal
    const credentials = { namespace: proposal.namespace, names: isWaiting ? [second] : [first, second] }
    return textOf([
      ...headOf('Login', application.login, application.namespace),
      ...under('spec', [
        ...(isWaiting
          ? [
              comment(
                `${first} holds the present password, which would end if it were listed. The last step adds it.`,
              ),
            ]
          : []),
        ...fields({ credentials }),
        ...under('secret', under('data', fields(dataOf(application)))),
        ...(keepsUser && isFinal ? fields({ rotation: { request: 1 } }) : []),
      ]),
    ])
  }
  return proposal.applications.map(writeLogin).join('---\n')
}

const API_VERSIONS_AND_KINDS: Readonly<Record<string, object>> = {
  deployment: { apiVersion: 'apps/v1', kind: 'Deployment' },
  statefulset: { apiVersion: 'apps/v1', kind: 'StatefulSet' },
  daemonset: { apiVersion: 'apps/v1', kind: 'DaemonSet' },
  cronjob: { apiVersion: 'batch/v1', kind: 'CronJob' },
}

function writePatch({ workload: { kind, name, namespace }, redirections }: Patch): string {
  function containers(isInit: boolean): readonly string[] {
    const own = redirections.filter(({ container }) => container.isInit === isInit)
    return [...Map.groupBy(own, ({ container }) => container.name)].flatMap(([container, variables]) => {
      // A variable may have only one source, so the nulls remove the present one.
      const env = variables.flatMap(({ name, secretKeyRef }) =>
        item(fields({ name, value: null, valueFrom: { configMapKeyRef: null, secretKeyRef } })),
      )
      return item([...fields({ name: container }), ...under('env', env)])
    })
  }
  const pod = [...under('initContainers', containers(true)), ...under('containers', containers(false))]
  const spec = under('spec', under('template', under('spec', pod)))
  return textOf([
    comment(
      'A strategic merge patch, for "kubectl patch", or for "patches" in the kustomization of this workload.',
    ),
    ...fields({ ...API_VERSIONS_AND_KINDS[kind], metadata: { name, namespace } }),
    ...(kind === 'cronjob' ? under('spec', under('jobTemplate', spec)) : spec),
  ])
}

/** Names from the database must not become links, images or HTML. */
const asMarkdown = (text: string): string => oneLine(text).replace(/[\\`*<>[\]&]|(?<!\w)_|_(?!\w)/g, '\\$&')

function writeReadme({ namespace, name, warnings }: Proposal, steps: readonly Step[]): string {
  const writeStep = ({ title, language, lines }: Step, index: number) => [
    `**${index + 1}.** ${asMarkdown(title)}`,
    '',
    ...(lines.length > 0 ? [`\`\`\`${language}`, ...lines.map(oneLine), '```', ''] : []),
  ]
  return [
    `# The AccountSet ${namespace}/${name}`,
    '',
    '`mintonce import` has written this folder. It holds no password. Run the steps in order, from the folder in which you ran that command.',
    '',
    ...(warnings.length > 0 ? [...warnings.map((warning) => `- ${asMarkdown(warning)}`), ''] : []),
    ...steps.flatMap(writeStep),
  ].join('\n')
}
