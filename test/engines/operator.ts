import { type Admin, decode } from '../support/kube.ts'
import type { Engine } from './engine.ts'

/** The stored value of a user of the README's database, or an empty string before the first mint. */
export async function storedFor(admin: Admin, user: string): Promise<string> {
  const { data } = await admin.get(`/api/v1/namespaces/default/secrets/orders.${user}.account`)
  return decode(data.password)
}

/** Simulates an engine's operator: applies each user's stored value whenever it changes. */
export function operatorOf(
  engine: Engine,
  admin: Admin,
  users: readonly string[],
): { readonly end: () => Promise<void> } {
  const applied = new Map<string, string>()
  let isEnded = false
  const work = async () => {
    while (!isEnded) {
      for (const user of users) {
        const value = await storedFor(admin, user)
        if (value !== '' && value !== applied.get(user)) await engine.apply(user, value)
        applied.set(user, value)
      }
      await new Promise((resolve) => setTimeout(resolve, 200))
    }
  }
  const working = work()
  // `end` rethrows the error.
  working.catch(() => {})
  return {
    end: async () => {
      isEnded = true
      await working
    },
  }
}
