/** Builds the view that a member gets for the team name: their own account, or the team Secret as a stand-in. */
import type { Engines } from '../../engines/applied.ts'
import type { Kube } from '../../k8s/kube.ts'
import { type CredentialView, completeView, readCredential, type StoredCredential } from '../view/view.ts'
import type { CredentialEvent } from '../view/watch-events.ts'
import type { Member } from './member.ts'

interface ReadServices {
  readonly kube: Pick<Kube, 'getSecret' | 'serverNow'>
  readonly engines: Engines
}

export function readOwnCredential(member: Member): StoredCredential | undefined {
  const own = readCredential(member.secret ?? member.teamSecret)
  return own && { ...own, view: underTeamsName(member, own.view) }
}

/**
 * Presents the member's own view under the team's name. The spec comes from the team, because it applies to the next
 * mint request.
 */
function underTeamsName({ teamSecret, username, person, slot }: Member, own: CredentialView): CredentialView {
  const { metadata, spec } = readCredential(teamSecret)?.view ?? own
  return {
    ...own,
    metadata: { ...own.metadata, name: metadata.name },
    spec: { ...spec, user: username, person, ...(slot && { slot }) },
  }
}

/**
 * Translates a watch of the person's Secret. The Credential exists for as long as the team does, so it is only modified
 * when that Secret comes or goes.
 */
export async function* watchOwnCredential(
  services: ReadServices,
  member: Member,
  events: AsyncGenerator<CredentialEvent>,
  { sendsInitialEvents, signal }: { readonly sendsInitialEvents: boolean; readonly signal: AbortSignal },
): AsyncGenerator<CredentialEvent> {
  let isKnown = !sendsInitialEvents
  function announce(view: CredentialView): CredentialEvent {
    const type = isKnown ? 'MODIFIED' : 'ADDED'
    isKnown = true
    return { type, view }
  }

  for await (const event of events) {
    if (event.type === 'BOOKMARK' || event.type === 'ERROR') {
      const lacksAccount = event.type === 'BOOKMARK' && !isKnown
      const view = lacksAccount ? await viewWithoutAccount(services, member) : undefined
      if (view) yield announce(view)
      yield event
      continue
    }
    if (event.view.spec.person !== member.person) continue
    if (event.type !== 'DELETED') {
      yield announce(underTeamsName(member, event.view))
      continue
    }

    const { namespace = '', name } = member.teamSecret.metadata
    const team = await services.kube.getSecret(namespace, name, { signal })
    if (!team.ok) return yield { type: 'ERROR', failure: team.failure }
    const view = team.value && (await viewWithoutAccount(services, { ...member, teamSecret: team.value }))
    if (!view) return yield { type: 'DELETED', view: underTeamsName(member, event.view) }
    yield announce(view)
    // The team's version is old, so this restores the caller's position.
    yield { type: 'BOOKMARK', resourceVersion: event.view.metadata.resourceVersion }
  }
}

async function viewWithoutAccount(
  { kube, engines }: ReadServices,
  member: Member,
): Promise<CredentialView | undefined> {
  const credential = readOwnCredential({ ...member, secret: undefined })
  const [checked] = await engines.check(credential ? [credential] : [])
  return checked && completeView(checked, kube.serverNow())
}
