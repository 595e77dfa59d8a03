import { expect, test } from 'vitest'
import type { Connection } from '../../../../controllers/databases/connection.ts'
import type { Endpoint } from '../../../../controllers/databases/endpoint.ts'
import { ConnectionLimit, Outage, WrongPassword } from '../../../../controllers/databases/errors.ts'
import { tryEachPassword } from '../../../../controllers/databases/passwords.ts'

const ENDPOINT: Endpoint = {
  ...{ engine: 'postgresql', host: 'db', port: 5432, replicas: [], tls: { mode: 'require' } },
  ...{ username: 'postgres', password: 'a', otherPasswords: ['b'] },
}
const wrong = (message: string) => new WrongPassword('LoginRefused', message)
const rejected = (message: string) => new Outage('LoginRefused', message)

/** A server that accepts each password for which it has no error. */
function createServer(errors: Record<string, Outage | undefined>) {
  const tried: unknown[] = []
  const connect = tryEachPassword(async ({ password = '' }) => {
    tried.push(password)
    if (errors[password]) throw errors[password]
    return {} as Connection
  })
  const logIn = () =>
    connect(ENDPOINT, ENDPOINT).then(
      () => 'accepted',
      (error: Error) => error.message,
    )
  return { tried, logIn }
}

test.each([
  [{}, 'accepted', ['a']],
  [{ a: wrong('old') }, 'accepted', ['a', 'b']],
  [{ a: rejected('access denied') }, 'accepted', ['a', 'b']],
  [{ a: wrong('first'), b: wrong('second') }, 'first', ['a', 'b']],
  [{ a: wrong('old'), b: rejected('locked') }, 'locked', ['a', 'b']],
  [{ a: rejected('locked'), b: wrong('old') }, 'locked', ['a', 'b']],
  [{ a: new Outage('Unreachable', 'down') }, 'down', ['a']],
  [{ a: new ConnectionLimit('LoginRefused', 'full') }, 'full', ['a']],
])(
  'tries the next password only after an authentication failure, and reports the most useful error: case %#',
  async (errors, answer, expected) => {
    const { tried, logIn } = createServer(errors)
    expect([await logIn(), tried]).toEqual([answer, expected])
  },
)

test('starts with the last working password, and falls back if it is rejected', async () => {
  const errors: Record<string, Outage | undefined> = { a: wrong('old') }
  const { tried, logIn } = createServer(errors)
  await logIn()
  await logIn()
  Object.assign(errors, { a: undefined, b: wrong('old') })
  expect([await logIn(), tried]).toEqual(['accepted', ['a', 'b', 'b', 'b', 'a']])
})

test('reads the Secret again only after every known password was rejected, and tries each password once', async () => {
  const errors = { a: wrong('first'), b: wrong('second'), c: undefined as Outage | undefined }
  const steps: unknown[] = []
  let passwords = { password: 'a', otherPasswords: ['b'] }
  const passwordSource = {
    current: () => passwords,
    async refresh() {
      steps.push('refresh')
      passwords = { password: 'b', otherPasswords: ['c'] }
    },
  }
  const connect = tryEachPassword(async ({ password }) => {
    steps.push(password)
    const error = errors[password as keyof typeof errors]
    if (error) throw error
  })
  await connect({ ...ENDPOINT, passwordSource }, ENDPOINT)
  errors.c = wrong('third')
  await expect(connect({ ...ENDPOINT, passwordSource }, ENDPOINT)).rejects.toThrow('third')
  expect(steps).toEqual(['a', 'b', 'refresh', 'c', 'c', 'b', 'refresh'])
})
