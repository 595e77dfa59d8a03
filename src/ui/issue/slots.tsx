/**
 * Warns an administrator who has revoked a member's password that the member's parallel passwords still work. A member
 * who revokes under the team's name gets that warning from the mint service.
 */
import type { Credential } from '../../client/client.ts'
import { mayLogIn } from '../../client/verdict.ts'
import { describeSlotsInUse } from '../../core/slots-in-use.ts'
import { capitalize, shellWord, visible } from '../../core/text.ts'
import { judgeAll } from '../accounts/judged.ts'
import { useWebUi } from '../context.ts'
import { useLive } from '../live.ts'
import { Warnings } from '../parts/states.tsx'
import { LIST_PACE } from '../poll.ts'
import { findSlots } from '../teams/people.ts'

export function SlotsInUse({ member }: { readonly member: Credential }) {
  const { api } = useWebUi()
  const { namespace } = member.metadata
  const { person = '' } = member.spec
  const live = useLive(() => api.credentials.list(namespace), { ...LIST_PACE, endsOnDenial: true })
  const slots = findSlots(judgeAll(live.value ?? [], api.now()), member)
  const count = slots.filter(({ verdict }) => mayLogIn(verdict)).length
  const unknown = `any parallel passwords of ${person} were not revoked${live.failure ? ', and they cannot be listed' : ''}`
  const known = count > 0 ? [describeSlotsInUse('this member’s', count, shellWord(person))] : []
  return (
    <Warnings
      texts={(live.value && !live.staleSince ? known : [unknown]).map((text) => capitalize(visible(text)))}
    />
  )
}
