import type { Given } from './rotate.ts'

export interface Settings {
  /** The URL up to and including the namespace. */
  readonly url: string
  readonly namespace: string
  readonly tokenFile: string
  readonly accounts: readonly [string, string]
  readonly secret: string
  readonly tryLogin: string
  readonly drained: string
  /** Whether this is the first rotation, before the Secret has credentials. */
  readonly isFirst: boolean
}

type Environment = Readonly<Record<string, string | undefined>>

/** Throws if a setting is missing or invalid. Nothing has been changed at that point. */
export function readSettings(env: Environment, args: readonly string[]): Settings {
  const setting = (name: string): string => {
    const value = env[name]?.trim() ?? ''
    if (value === '') throw new Error(`${name} is not set`)
    return value
  }
  const unknown = args.find((arg) => arg !== '--first')
  if (unknown !== undefined) throw new Error(`${unknown}: the only option is --first`)
  const url = setting('MINTONCE_NAMESPACE_URL').replace(/\/$/, '')
  const [, namespace] = /^https?:\/\/[^/@]+\/apis\/[^/]+\/[^/]+\/namespaces\/([^/]+)$/.exec(url) ?? []
  if (namespace === undefined) throw new Error('MINTONCE_NAMESPACE_URL does not end with /namespaces/NAME')
  return {
    url,
    namespace,
    tokenFile: setting('MINTONCE_TOKEN_FILE'),
    accounts: readAccounts(setting('ACCOUNTS')),
    secret: setting('LOGIN_SECRET'),
    tryLogin: setting('TRY_LOGIN'),
    drained: setting('DRAINED'),
    isFirst: args.includes('--first'),
  }
}

function readAccounts(value: string): readonly [string, string] {
  const [first = '', second = '', ...more] = value.split(/\s+/)
  // If an account were listed twice, its password would be replaced while it is in use.
  if (second === '' || first === second || more.length > 0) {
    throw new Error('ACCOUNTS does not name two different Credentials')
  }
  for (const name of [first, second]) {
    if (!/^[a-z0-9-]+(?:\.[a-z0-9-]+)*$/.test(name))
      throw new Error(`ACCOUNTS: ${name} is not the name of a Credential`)
  }
  return [first, second]
}

/** Throws if the Secret names an unknown account, or if `--first` does not match the state of the Secret. */
export function checkGiven(
  given: Given | undefined,
  { accounts, secret, isFirst }: Pick<Settings, 'accounts' | 'secret' | 'isFirst'>,
): void {
  if (given === undefined) {
    // Without the Secret, there is no way to know whether the first account is in use.
    if (!isFirst) throw new Error(`${secret} has no password: pass --first if neither account is in use`)
    return
  }
  if (isFirst) throw new Error(`${secret} already has a password: this is not the first rotation`)
  const { login, former } = given
  for (const name of [login.credential, former ?? login.credential]) {
    if (!accounts.includes(name)) throw new Error(`${secret} names ${name}, which is not in ACCOUNTS`)
  }
  if (former === login.credential) throw new Error(`${secret} names ${former} twice`)
}
