import { describe, expect, test } from 'vitest'
import { type Anything, adminOf, decode } from '../../support/kube.ts'
import { leaks, shown } from '../../support/passwords/seen.ts'
import type { Backend } from '../backend.ts'
import type { Contract } from '../contract.ts'

/** Every Secret at an account's name, ours or not. */
const secretsOf = async (backend: Backend): Promise<readonly Anything[]> => {
  const { items } = await adminOf(backend.admin).get('/api/v1/secrets')
  return items.filter(({ metadata }: Anything) => metadata.name.endsWith('.account'))
}

export function secrecy({ backend }: Contract): void {
  const passwords = () => [...shown.verified, ...shown.plaintext]

  describe('secrecy', () => {
    test('no password of a verifier format was ever stored, in the clear or in base64', async () => {
      expect(shown.verified.size).toBeGreaterThan(20)
      const stored = await backend().stored()
      expect(stored).toContain('credentials.cozystack.io/origin')
      expect(leaks(stored, shown.verified)).toEqual([])
    })

    test('no password of any format was logged', () => {
      const logged = backend().logged()
      expect(logged).toContain('"operation":"Mint"')
      expect(leaks(logged, passwords())).toEqual([])
    })

    test('a password appears only in the response to its mint', () => {
      expect(shown.answers.length).toBeGreaterThan(200)
      expect(leaks(shown.answers.join('\n'), passwords())).toEqual([])
    })

    test('no password is in an Event, nor in a label or annotation', async () => {
      const events = await adminOf(backend().admin).get('/apis/events.k8s.io/v1/events')
      const metadata = (await secretsOf(backend())).map((secret) => secret.metadata)
      expect(events.items.length).toBeGreaterThan(0)
      expect(leaks(JSON.stringify([events.items, metadata]), passwords())).toEqual([])
    })

    test('a stored value appears only in the Secret’s data', async () => {
      const secrets = await secretsOf(backend())
      const values = secrets.map(({ data }) => decode(data?.password)).filter((value) => value.length > 30)
      expect(values.length).toBeGreaterThan(20)
      const events = await adminOf(backend().admin).get('/apis/events.k8s.io/v1/events')
      const metadata = secrets.map((secret) => secret.metadata)
      const elsewhere = [backend().logged(), JSON.stringify([events.items, metadata]), ...shown.answers]
      expect(leaks(elsewhere.join('\n'), values)).toEqual([])
    })

    test('the search finds a password at every offset, in the clear and in base64', () => {
      const password = 'Zq3xN8vT1mKc7LrW5dYp0HsB2gJf9EaU'
      for (let offset = 0; offset < 48; offset++) {
        const text = `${'a'.repeat(offset)}${password}tail`
        for (const form of [text, btoa(text)]) expect(leaks(form, [password]), form).toEqual([password])
      }
    })
  })
}
