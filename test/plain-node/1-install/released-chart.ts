import { delimiter, dirname, join } from 'node:path'
import { scratchFolder } from '../../../dev/release/common.ts'
import { PATIENT } from '../../support/backends/settings.ts'
import { succeed } from '../../support/processes/command.ts'
import { program } from '../../support/tools/programs.ts'
import { buildRelease, LAST_RELEASE } from '../../support/tools/releases.ts'

/** Builds the chart of the last release with that release's own script, and installs all three components for all namespaces. */
export async function installReleasedChart(kubeconfig: string, image: string): Promise<void> {
  await using out = await scratchFolder()
  const tools = [await program('kubectl'), await program('helm')].map(dirname)
  const options = {
    cwd: await buildRelease(LAST_RELEASE),
    env: { PATH: [...tools, process.env.PATH].join(delimiter) },
  }
  const script = "require('./dev/release/manifests.ts').writeManifests(...process.argv.slice(1))"
  await succeed(process.execPath, ['--eval', script, out.path, image], options)

  const flags = [
    `--kubeconfig=${kubeconfig}`,
    '--namespace=mintonce',
    '--create-namespace',
    '--set=logins.enabled=true,operator.enabled=true,rbac.allNamespaces=true',
    `--set-json=env=${JSON.stringify(PATIENT)}`,
  ]
  await succeed('helm', ['install', 'mintonce', join(out.path, 'mintonce-chart.tgz'), ...flags], options)
}
