import { expect } from 'vitest'
import type { Place, Shop } from '../support/control-plane/logins-place.ts'
import type { Anything } from '../support/kube.ts'

export const request = (shop: Shop, request: number, more: object = {}) =>
  shop.edit({ rotation: { request, ...more } })
export const account = (shop: Shop, name: string) => ({ namespace: shop.db, name })
export const ready = async (shop: Shop) => (await shop.login()).status.conditions[0]

export async function expectOnly(shop: Shop, username: string): Promise<void> {
  expect(await shop.delivered()).toMatchObject({ username })
  expect(await shop.lockedOut()).toEqual([])
  expect((await shop.origins()).filter((origin) => origin === 'Minted')).toHaveLength(1)
}

export function expectNoPassword(place: Place, text: string): void {
  expect(place.passwords.size).toBeGreaterThan(0)
  const forms = [...place.passwords]
    .filter(({ length }) => length === 32)
    .flatMap((each) => [each, btoa(each)])
  expect(forms.filter((form) => text.includes(form))).toEqual([])
}

export async function expectNoLeak(place: Place): Promise<void> {
  const { stdout } = await place.plane.kubectl(['get', 'logins,events,deployments,pods', '-A', '-o', 'json'])
  const secrets = (await place.admin.get('/api/v1/secrets')).items.map((secret: Anything) =>
    secret.metadata.name === 'orders' ? secret.metadata : secret,
  )
  expect(stdout).toContain('Retired')
  expectNoPassword(
    place,
    [
      stdout,
      JSON.stringify(secrets),
      ...place.logged,
      place.entry.output(),
      await place.plane.auditLog(),
    ].join(),
  )
}
