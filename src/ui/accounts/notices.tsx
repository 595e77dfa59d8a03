/** The notices on the page of an account. Most of them explain why a button is missing. */
import type { Failure } from '../../client/client.ts'
import { capitalize, visible } from '../../core/text.ts'
import { useWebUi } from '../context.ts'
import { explainWrite } from '../failures.ts'
import type { Verb } from '../issue/request.ts'
import { DeliveryLink, Link } from '../parts/link.tsx'
import { routeToLogin } from '../route.ts'
import { hasPersonsName, hasTeamsName } from '../teams/people.ts'
import { absolute } from '../time.ts'
import { isAbandoned, type Judged } from './judged.ts'
import { RotateCommand } from './rotate-command.tsx'
import { belongsToLogin, findMessage, hasEnded } from './summary.ts'

export function Notices({ account }: { readonly account: Judged }) {
  const { credential, now } = account
  const { metadata, spec } = credential
  const message = findMessage(account)
  return (
    <div class="warnings">
      {message && <p class="notice waiting">{capitalize(visible(message))}.</p>}
      {spec.notAfter && hasEnded(credential, now) && (
        <p class="notice waiting">
          Access to this {spec.team ? 'team' : 'account'} ended on {absolute(spec.notAfter)}. To allow minting
          again, an administrator must move <code>notAfter</code> in the AccountSet.
        </p>
      )}
      {isAbandoned(account) && (
        <p class="notice">
          Access to this {spec.team ? 'team' : 'account'} ended when its AccountSet was deleted. To allow
          minting again, an administrator must create the AccountSet again.
        </p>
      )}
      {belongsToLogin(credential) && <LoginNotice login={spec.deliverTo} />}
      {hasTeamsName(credential) && (
        <p class="muted">This is a team. Each member gets their own database user and password.</p>
      )}
      {hasPersonsName(credential) && (
        <p class="notice">
          This account belongs to a team member. You cannot mint it here, because the database would attribute
          your activity to that person. To get your own password, open the team{' '}
          <Link to={{ section: 'accounts', namespace: metadata.namespace, name: spec.team }}>
            {spec.team}
          </Link>
          .
        </p>
      )}
    </div>
  )
}

function LoginNotice({ login }: { readonly login: string | undefined }) {
  if (!login) {
    return (
      <p class="notice">
        The Login controller minted this account last. Minting it here would lock the application out. To get
        a new password, run <code>mintonce rotate</code> for its Login. If the Login is gone, use{' '}
        <code>kubectl mint</code>.
      </p>
    )
  }
  return (
    <p class="notice">
      This password is managed by the Login{' '}
      <DeliveryLink to={routeToLogin(login)}>{visible(login)}</DeliveryLink>. Minting it here would lock the
      application out. To get a new password, run <RotateCommand login={login} />.
    </p>
  )
}

interface RejectionProps {
  readonly verb: Verb
  readonly rejection: Failure
  readonly onRetry: () => void
}

/** Explains why the mint service would reject this user's request. */
export function RejectionNotice({ verb, rejection, onRetry }: RejectionProps) {
  const { title, detail } = explainWrite(rejection, verb, useWebUi().settings.caller.from)
  return (
    <div class="notice">
      <p>{title}.</p>
      {detail && <p class="muted">{capitalize(visible(detail))}</p>}
      <button type="button" onClick={onRetry}>
        Check again
      </button>
    </div>
  )
}
