/** Builds commands for the cluster that `import` inspected. Each can be pasted into a shell unchanged. */
import { shellWord } from '../../../src/core/text.ts'
import type { ImportServices } from '../services.ts'

export interface ImportStep {
  readonly title: string
  readonly language: 'sh' | 'sql' | 'yaml'
  /** The commands or statements, one in each item. Empty if only a person can do this step. */
  readonly lines: readonly string[]
}

/** Returns a step with these shell commands, or no step if there are none. */
export const shellStep = (title: string, lines: readonly string[]): readonly ImportStep[] =>
  lines.length > 0 ? [{ title, language: 'sh', lines }] : []

export const manualStep = (title: string): ImportStep => ({ title, language: 'sh', lines: [] })

/** Returns the path of a file in the folder. Unlike `join`, it keeps a leading "./". */
export const pathIn = (folder: string, file: string): string => `${folder.replace(/\/+$/, '')}/${file}`

export const command = (...words: readonly string[]): string => words.map(shellWord).join(' ')

export function commandsFor({ cluster: { path, context } }: Pick<ImportServices, 'cluster'>) {
  const program =
    (name: string, contextFlag = '--context') =>
    (...words: readonly string[]) =>
      command(
        name,
        ...words,
        ...(path ? [`--kubeconfig=${path}`] : []),
        ...(context ? [`${contextFlag}=${context}`] : []),
      )
  return {
    kubectl: program('kubectl'),
    mintonce: program('mintonce'),
    helm: program('helm', '--kube-context'),
  }
}
