/** The files in the import folder. None of them contains a password. */
import { writeDeploymentFiles } from '../deployment/deployments.ts'
import { COMPONENT_ADVICE } from '../deployment/kustomize.ts'
import { describeLaterUpgrades } from '../helm/upgrade.ts'
import { type Proposal, toStoredPlan } from '../proposal.ts'
import { PLAN_FILE, serializePlan } from '../stored-plan.ts'
import type { ImportStep } from './commands.ts'
import { FINAL_LOGINS_FILE, keepsUser, LOGINS_FILE, writeAccountSet, writeLogins } from './manifests.ts'
import { writePsqlScript } from './psql-script.ts'
import { writeReadme } from './readme.ts'
import { comment, fields, textOf } from './yaml.ts'

/** The contents of the files, by their paths within the folder. */
export type Files = ReadonlyMap<string, string>

export function toFiles(proposal: Proposal, steps: readonly ImportStep[]): Files {
  const files = new Map([['accountset.yaml', writeAccountSet(proposal)]])
  if (proposal.applications.length > 0) files.set(LOGINS_FILE, writeLogins(proposal, false))
  // With this ending, `mintonce check FOLDER/*.yaml` gets only files that it can check.
  files.set('kustomization.yml', writeKustomization([...files.keys()]))
  for (const [file, text] of writeDeploymentFiles(proposal.deployments)) files.set(file, text)
  if (proposal.applications.some(keepsUser)) files.set(FINAL_LOGINS_FILE, writeLogins(proposal, true))
  if (proposal.handover) {
    files.set('handover.sql', proposal.handover.sql)
    files.set('psql.sh', writePsqlScript(proposal, proposal.handover.runsAs))
  }
  files.set(PLAN_FILE, serializePlan(toStoredPlan(proposal)))
  files.set(
    '.gitattributes',
    textOf([comment('The scripts fail with CRLF line endings.'), '* text=auto eol=lf']),
  )
  const readme = [
    writeReadme(proposal, steps),
    ...describeComponents(proposal),
    ...describeLaterUpgrades(proposal),
  ]
  return files.set('README.md', readme.join('\n'))
}

const describeComponents = ({ deployments }: Proposal): readonly string[] =>
  deployments.some(({ by }) => by !== 'helm') ? ['## Using the component', '', COMPONENT_ADVICE, ''] : []

const writeKustomization = (resources: readonly string[]): string =>
  textOf(fields({ apiVersion: 'kustomize.config.k8s.io/v1beta1', kind: 'Kustomization', resources }))
