/** The operator's own connection decides whether clients get a new CA. */
import { expect, test } from 'vitest'
import { toPublicCa } from '../../../src/core/client-tls.ts'
import { TLS_CA } from '../../../src/credentials/secret/tls.ts'
import { createWorld, RESYNC_MS, secretWith } from '../../support/in-memory/operator-world.ts'
import { AUTHORITIES } from '../../support/samples/authorities.ts'
import type { Kit } from './kit.ts'

export function testReplacedCa({ engine, open, server }: Kit): void {
  test('publishes a replaced CA only if it verifies the server', async () => {
    const world = createWorld([{ name: 'ca-client' }], 'replaced-ca', ({ tls }) => open({ tls }))
    world.edit({ server: { ...world.set().spec.server, engine, clientTLS: { mode: 'verify-full' } } })
    async function replaceCa(ca: string) {
      world.store(secretWith('admin', { username: 'admin', password: 'unused', 'ca.crt': ca }))
      world.clock.aheadMs += RESYNC_MS
      await world.reconcile()
      return [world.ready().reason, world.secret('ca-client').metadata.annotations[TLS_CA]]
    }

    const current = toPublicCa(server().endpoint.tls.ca ?? '').pem ?? ''
    const both = current + AUTHORITIES.first
    expect(await replaceCa(current)).toEqual(['Applied', current])
    expect(await replaceCa(AUTHORITIES.first)).toEqual(['CertificateRefused', current])
    expect(await replaceCa(both)).toEqual(['Applied', both])
  })
}
