/** Checks the folder before it is written, so that its first step cannot fail after the user has prepared the database. */

import { findUsernameProblem } from '../../../controllers/databases/index.ts'
import { isObject, textAt } from '../../../src/core/json.ts'
import { listCredentials } from '../../../src/k8s/crds/account-set.ts'
import { parseManifests } from '../../../src/k8s/node-yaml.ts'
import { findRejections } from '../../shared/manifests/crd/validate.ts'
import { ImportError } from '../findings.ts'
import type { Proposal } from '../proposal.ts'
import type { Files } from './files.ts'

export function requireValid(proposal: Proposal, files: Files): void {
  const [problem] = [...findCrdProblems(files), ...findUsernameProblems(proposal)]
  if (problem === undefined) return
  throw new ImportError(
    `nothing was written, because the cluster would reject the result: ${problem}. Write the manifests manually instead: see docs/databases/accountsets.md`,
  )
}

function findCrdProblems(files: Files): readonly string[] {
  const problems: string[] = []
  for (const [file, text] of files) {
    const objects = /(accountset|logins)\.yaml$/.test(file)
      ? parseManifests(text, () => undefined).filter(isObject)
      : []
    for (const object of objects) {
      const { kind } = object
      if (kind !== 'AccountSet' && kind !== 'Login') continue
      const name = textAt(object, 'metadata', 'name')
      problems.push(...findRejections(kind, object).map((rejection) => `${kind} ${name}: ${rejection}`))
    }
  }
  return problems
}

function findUsernameProblems({ name, server, entries }: Proposal): readonly string[] {
  return entries
    .flatMap(({ account }) => listCredentials(name, account))
    .flatMap(({ username }) => {
      const problem = findUsernameProblem(server.engine, username)
      return problem === undefined ? [] : `the username ${JSON.stringify(username)} ${problem}`
    })
}
