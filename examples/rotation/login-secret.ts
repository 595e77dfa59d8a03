import { spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { text } from 'node:stream/consumers'
import type { Given } from './rotate.ts'

/** Identifies the last write. It changes the resourceVersion without changing the data, which pods may have mounted. */
const CLAIM = 'rotation-claim'

interface Place {
  readonly namespace: string
  readonly name: string
}

type Data = Readonly<Record<string, string>>

/** The fields that this program reads. All other fields are written back unchanged. */
interface Secret {
  readonly metadata: object & { readonly annotations?: object }
  readonly data?: Data
}

/** The Secret from which the application reads its credentials. Nothing else may write it. */
export interface LoginSecret {
  /** Undefined if the Secret is missing or has no password yet. Throws if the credentials are incomplete. */
  readonly given: () => Given | undefined
  /** Throws if the Secret has changed since this program last read or wrote it. */
  readonly claim: () => Promise<void>
  /** Like `claim`, but also writes new credentials for the application. */
  readonly give: (given: Given) => Promise<void>
}

/** Reads the Secret with kubectl and its current context. Throws on failure. */
export async function readLoginSecret(place: Place): Promise<LoginSecret> {
  const got = await kubectl(place, ['get', 'secret', place.name, '--ignore-not-found'])
  let current = got === '' ? undefined : parse(got)

  const write = async (data: Data) => {
    const { metadata } = current ?? {}
    const annotations = { ...metadata?.annotations, [CLAIM]: randomUUID() }
    const next = {
      apiVersion: 'v1',
      kind: 'Secret',
      type: 'kubernetes.io/basic-auth',
      ...current,
      metadata: { name: place.name, ...metadata, annotations },
      data,
    }
    // The API server rejects a replace if the Secret has changed since it was read.
    const how = current === undefined ? 'create' : 'replace'
    current = parse(await kubectl(place, [how, '-f', '-'], JSON.stringify(next)))
  }
  return {
    given: () => givenIn(current?.data),
    claim: () => write(current?.data ?? encoded({ username: '' })),
    give: ({ login, former }) => write(encoded({ ...login, ...(former === undefined ? {} : { former }) })),
  }
}

function givenIn(data: Data = {}): Given | undefined {
  if (data.password === undefined) return undefined
  const [credential, username, password, former] = ['credential', 'username', 'password', 'former'].map(
    (key) => Buffer.from(data[key] ?? '', 'base64').toString(),
  )
  if (!credential || !username || !password) {
    throw new Error('the Secret has no credential, username and password')
  }
  return { login: { credential, username, password }, ...(former ? { former } : {}) }
}

const encoded = (data: object): Data =>
  Object.fromEntries(Object.entries(data).map(([key, value]) => [key, Buffer.from(value).toString('base64')]))

/** Hides the parser error, which could quote the Secret. */
function parse(json: string): Secret {
  try {
    return JSON.parse(json) as Secret
  } catch {
    throw new Error('kubectl printed no Secret')
  }
}

/** Returns the output of kubectl. If there is input, errors omit stderr, which could quote it. */
async function kubectl({ namespace }: Place, args: readonly string[], input?: string): Promise<string> {
  const child = spawn('kubectl', ['-n', namespace, ...args, '-o', 'json'])
  child.stdin.on('error', () => {})
  child.stdin.end(input)
  const code = new Promise((resolve, reject) => {
    child.once('error', reject)
    child.once('close', resolve)
  })
  const [ended, printed, said] = await Promise.all([code, text(child.stdout), text(child.stderr)])
  if (ended === 0) return printed
  const [verb = ''] = args
  if (input === undefined) throw new Error(`kubectl ${verb}: ${said.trim()}`)
  const isConflict = /\((?:Conflict|AlreadyExists)\)/.test(said)
  throw new Error(
    `kubectl ${verb} of the Secret failed${isConflict ? ': another client has changed it' : ''}`,
  )
}
