/** What the components ask of kube-apiserver, according to its audit log. That also covers calls to the mint service. */
import { open, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { EXPIRES_LABEL } from '../../src/core/labels.ts'
import { COMPONENTS, type ComponentName, NAMES, userOf } from './components.ts'

interface AuditEvent {
  readonly user: { readonly username: string }
  readonly verb: string
  readonly requestURI: string
  readonly stageTimestamp: string
  readonly objectRef?: { readonly resource?: string; readonly subresource?: string }
  readonly responseStatus?: { readonly code?: number }
}

/** Writes a policy that records only the requests of the components. Returns the flags for kube-apiserver. */
export async function prepareAudit(folder: string): Promise<readonly string[]> {
  const file = join(folder, 'audit-policy.json')
  const policy = {
    apiVersion: 'audit.k8s.io/v1',
    kind: 'Policy',
    omitStages: ['RequestReceived', 'ResponseStarted'],
    rules: [{ level: 'Metadata', users: NAMES.map(userOf) }],
  }
  await writeFile(file, JSON.stringify(policy))
  // The reader would not follow a rotation.
  return [`--audit-policy-file=${file}`, '--audit-log-maxsize=100000']
}

/** The first page of a list of Secrets, or a watch that begins by sending them all. The expiry scan selects only overdue ones. */
function isFullList({ verb, objectRef, requestURI }: AuditEvent): boolean {
  if (objectRef?.resource !== 'secrets') return false
  const query = new URLSearchParams(requestURI.split('?')[1])
  if (query.get('labelSelector')?.startsWith(`${EXPIRES_LABEL}<`)) return false
  if (verb === 'list') return !query.get('continue')
  const hasVersion = Number(query.get('resourceVersion')) > 0
  return verb === 'watch' && (!hasVersion || query.get('sendInitialEvents') === 'true')
}

const createTally = () => ({
  fullLists: 0,
  /** Responses with 429. */
  rejections: 0,
  /** By component, verb and resource. */
  requests: new Map<string, number>(),
  /** The operator reads the admin Secret in each resync of an AccountSet. */
  driftChecks: 0,
  /** The Login controller reads the Secret of a Login in each reconciliation. */
  logins: { secrets: new Set<string>(), lastCallAt: 0 },
})

export type Tally = ReturnType<typeof createTally>

function count(tally: Tally, event: AuditEvent): void {
  const { user, verb, objectRef, requestURI, responseStatus } = event
  const name = NAMES.find((each) => userOf(each) === user.username) as ComponentName
  const resource = [objectRef?.resource, objectRef?.subresource].filter(Boolean).join('/')
  const key = `${COMPONENTS[name].title}: ${verb} ${resource}`
  tally.requests.set(key, (tally.requests.get(key) ?? 0) + 1)
  if (responseStatus?.code === 429) tally.rejections += 1
  if (name === 'mint' && isFullList(event)) tally.fullLists += 1
  if (name === 'operator' && requestURI.endsWith('/secrets/admin')) tally.driftChecks += 1
  if (name !== 'logins' || verb === 'watch') return
  tally.logins.lastCallAt = Date.parse(event.stageTimestamp)
  if (verb !== 'get' || resource !== 'secrets') return
  tally.logins.secrets.add(requestURI)
}

export const describeRequests = ({ requests }: Tally): string =>
  [...requests]
    .sort(([, a], [, b]) => b - a)
    .map(([key, times]) => `${key} ${times}`)
    .join('; ') || 'none'

/** Starts counting at the current end of the log. The result reads what has been added, and returns the totals. */
export async function startTally(file: string): Promise<() => Promise<Tally>> {
  const tally = createTally()
  let position: number
  {
    await using log = await open(file)
    position = (await log.stat()).size
  }
  return async () => {
    await using log = await open(file)
    const { size } = await log.stat()
    if (size === position) return tally
    for await (const line of log.readLines({ start: position, end: size - 1, autoClose: false })) {
      const end = position + Buffer.byteLength(line) + 1
      // The last line is still being written.
      if (end > size) break
      position = end
      // The count may have started in the middle of a line.
      if (line.startsWith('{"kind":"Event"')) count(tally, JSON.parse(line))
    }
    return tally
  }
}
