/** The detail view of an account or team. It requires only `get`, so it works with a Role limited to that Credential. */

import { useState } from 'hono/jsx/dom'
import { findApplied } from '../../client/applied.ts'
import type { Address, Credential } from '../../client/client.ts'
import { capitalize, visible } from '../../core/text.ts'
import { useWebUi } from '../context.ts'
import { IssueDialog } from '../issue/dialog.tsx'
import type { IssueRequest } from '../issue/request.ts'
import { useLive } from '../live.ts'
import { CopyButton } from '../parts/copy.tsx'
import { DeliveryLink, Link } from '../parts/link.tsx'
import { Badge, Card, Fact, Mark, When } from '../parts/marks.tsx'
import { ReadState } from '../parts/states.tsx'
import { ObjectTitle } from '../parts/titles.tsx'
import { routeToLogin } from '../route.ts'
import { TeamAccess } from '../teams/access.tsx'
import { describePerson, hasPersonsName, hasTeamsName } from '../teams/people.ts'
import { exactly, plural } from '../time.ts'
import { History } from './history.tsx'
import { chooseOffers } from './offers.ts'
import { RotateCommand } from './rotate-command.tsx'
import { describeState, describeWorks, hasPassword, isPlaintext } from './summary.ts'

const PAUSE_MS = 2000

export function Account({ namespace, name }: Address) {
  const { api, settings } = useWebUi()
  const live = useLive(() => api.credentials.get({ namespace, name }), PAUSE_MS)
  const [request, setRequest] = useState<IssueRequest | undefined>(undefined)
  const { value: credential } = live
  const offers = credential ? chooseOffers(credential) : {}
  return (
    <div class="view">
      <ObjectTitle list="Accounts" section="accounts" namespace={namespace} name={name}>
        {/* The URL of `mintonce ui` contains a secret and works only on this machine. */}
        {credential && ['proxy', 'sandbox'].includes(settings.caller.from) && (
          <CopyButton what="link" text={() => location.href} />
        )}
        {credential && offers.revoke && (
          <button
            type="button"
            class="danger"
            onClick={() => setRequest({ verb: 'revoke', shown: credential })}
          >
            {offers.revoke}
          </button>
        )}
        {credential && offers.mint && (
          <button
            type="button"
            class="primary"
            onClick={() => setRequest({ verb: 'mint', shown: credential })}
          >
            {offers.mint}
          </button>
        )}
      </ObjectTitle>
      <ReadState live={live} what={`the account ${name}`} />
      {credential && <Details credential={credential} />}
      {request && (
        <IssueDialog
          request={request}
          live={live}
          onAnswer={live.refresh}
          onClose={() => setRequest(undefined)}
        />
      )}
    </div>
  )
}

function Details({ credential }: { readonly credential: Credential }) {
  const { deliverTo } = credential.spec
  const { message } = credential.status.password
  const isTeam = hasTeamsName(credential)
  return (
    <div class="view">
      {message && <p class="notice waiting">{capitalize(visible(message))}.</p>}
      {deliverTo && (
        <p class="notice">
          This password is managed by the Login{' '}
          <DeliveryLink to={routeToLogin(deliverTo)}>{visible(deliverTo)}</DeliveryLink>. Minting it here
          would lock the application out. To get a new password, run <RotateCommand login={deliverTo} />.
        </p>
      )}
      {isTeam && <p class="muted">This is a team. Each member gets their own database user and password.</p>}
      {hasPersonsName(credential) && <PersonNotice credential={credential} />}
      <div class="columns">
        <Card title={isTeam ? 'Your account' : 'Details'}>
          <Facts credential={credential} />
        </Card>
        <Card title={isTeam ? 'Your history' : 'History'}>
          <History entries={credential.status.history} />
        </Card>
      </div>
      {isTeam && <TeamAccess team={credential} />}
    </div>
  )
}

function PersonNotice({ credential: { metadata, spec } }: { readonly credential: Credential }) {
  return (
    <p class="notice">
      This account belongs to a team member. You cannot mint it here, because the database would attribute
      your activity to that person. To get your own password, open the team{' '}
      <Link to={{ section: 'accounts', namespace: metadata.namespace, name: spec.team }}>{spec.team}</Link>.
    </p>
  )
}

function Facts({ credential }: { readonly credential: Credential }) {
  const { user, person, address, format, maxExpirationSeconds, accountSet, application } = credential.spec
  const { password, sessions } = credential.status
  const { namespace } = credential.metadata
  return (
    <dl>
      <Fact name="State">
        <Badge {...describeState(credential)} />
      </Fact>
      <Fact name="Password">
        <Mark {...describeWorks(credential)} />
        <p class="muted">{visible(findApplied(credential)?.message ?? '')}</p>
      </Fact>
      {hasPassword(credential) && (
        <Fact name="Expires">{password.expiresAt ? <When at={password.expiresAt} /> : 'Never'}</Fact>
      )}
      {person && <Fact name="Person">{visible(describePerson(credential))}</Fact>}
      <Fact name="User">
        <code>{visible(user)}</code>
      </Fact>
      {address && (
        <Fact name="Address">
          <code>{address}</code>
        </Fact>
      )}
      {format && (
        <Fact name="Format">
          <code>{format}</code>
          {isPlaintext(credential) && (
            <p class="muted">Anyone who can read the Secret can see the password.</p>
          )}
        </Fact>
      )}
      {maxExpirationSeconds && <Fact name="Maximum TTL">{exactly(maxExpirationSeconds)}</Fact>}
      {accountSet && (
        <Fact name="AccountSet">
          <DeliveryLink to={{ section: 'account-sets', namespace, name: accountSet }}>
            {accountSet}
          </DeliveryLink>
        </Fact>
      )}
      {application && <Fact name="Application">{`${application.kind} ${application.name}`}</Fact>}
      {sessions && (
        <Fact name="Sessions">
          {plural(sessions.count, 'session')}
          <p class="muted">{sessions.addresses.join(', ')}</p>
        </Fact>
      )}
    </dl>
  )
}
