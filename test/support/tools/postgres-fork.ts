import { cp, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { codeOf } from '../pages/code.ts'
import { command, type Finished } from '../processes/command.ts'
import { ROOT } from '../root.ts'
import { program } from './programs.ts'

const CHART = 'apiVersion: v2\nname: postgres\nversion: 1.0.0\n'
const VALUES = 'version: v18\nbootstrap: {enabled: false}\n'

const CLUSTER = `apiVersion: postgresql.cnpg.io/v1
kind: Cluster
metadata:
  name: {{ .Release.Name }}
${codeOf('#cozystack-managed-roles').trim()}
  instances: 1
  imageName: ghcr.io/cloudnative-pg/postgresql:18-minimal-trixie
  enableSuperuserAccess: true
  storage: {size: 1Gi}
`

/** Runs Helm on a minimal chart that contains examples/cozystack/postgres-fork. `line` is split at spaces. */
export async function helmOnFork(line: string, values: object): Promise<Finished> {
  const chart = await mkdtemp(join(tmpdir(), 'postgres-fork-'))
  try {
    await cp(join(ROOT, 'examples/cozystack/postgres-fork'), chart, { recursive: true })
    await writeFile(join(chart, 'Chart.yaml'), CHART)
    await writeFile(join(chart, 'values.yaml'), VALUES)
    await writeFile(join(chart, 'templates/db.yaml'), CLUSTER)
    const args = [...line.split(' '), chart, '--values=-']
    return await command(await program('helm'), args, { stdin: JSON.stringify(values) })
  } finally {
    await rm(chart, { recursive: true })
  }
}
