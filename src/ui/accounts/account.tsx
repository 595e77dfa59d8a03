/** The detail view of an account or team. It requires only `get`, so it works with a Role limited to that Credential. */

import { useState } from 'hono/jsx/dom'
import { findApplied } from '../../client/applied.ts'
import type { Address, Credential } from '../../client/client.ts'
import { hasPassword, isPlaintext } from '../../client/password-state.ts'
import { findExpiry } from '../../core/expired.ts'
import { visible } from '../../core/text.ts'
import { useWebUi } from '../context.ts'
import { IssueDialog } from '../issue/dialog.tsx'
import type { IssueRequest, Verb } from '../issue/request.ts'
import { useLive } from '../live.ts'
import { CopyButton } from '../parts/copy.tsx'
import { DeliveryLink } from '../parts/link.tsx'
import { Badge, Card, Fact, FullTime, Mark } from '../parts/marks.tsx'
import { ReadState } from '../parts/states.tsx'
import { ObjectTitle } from '../parts/titles.tsx'
import { OBJECT_PACE } from '../poll.ts'
import { TeamAccess } from '../teams/access.tsx'
import { describePerson, hasTeamsName } from '../teams/people.ts'
import { exactly, plural } from '../time.ts'
import { History } from './history.tsx'
import { Notices, RejectionNotice } from './notices.tsx'
import { chooseOffers } from './offers.ts'
import { describeState, describeWorks, findEnd } from './summary.ts'
import { useTrial } from './trial.ts'

export function Account({ namespace, name }: Address) {
  const { api, settings } = useWebUi()
  const live = useLive(() => api.credentials.get({ namespace, name }), OBJECT_PACE)
  const [request, setRequest] = useState<IssueRequest | undefined>(undefined)
  const [attempt, setAttempt] = useState(0)
  const { value: credential } = live
  const offers = credential ? chooseOffers(credential, api.now()) : {}
  const mint = useTrial('mint', offers.mint ? credential : undefined, attempt)
  const revoke = useTrial('revoke', offers.revoke ? credential : undefined, attempt)
  const open = (verb: Verb) => () => setRequest(credential && { verb, shown: credential })
  const retry = () => setAttempt(attempt + 1)
  return (
    <div class="view">
      <ObjectTitle list="Accounts" section="accounts" namespace={namespace} name={name}>
        {/* The URL of `mintonce ui` contains a secret and works only on this machine. */}
        {credential && ['proxy', 'sandbox'].includes(settings.caller.from) && (
          <CopyButton what="link" text={() => location.href} />
        )}
        {/* A revocation may be urgent, so its button does not wait for the trial. */}
        {offers.revoke && !revoke.rejection && (
          <button key="revoke" type="button" class="danger" onClick={open('revoke')}>
            {offers.revoke}
          </button>
        )}
        {offers.mint && mint.isDone && !mint.rejection && (
          <button key="mint" type="button" class="primary" onClick={open('mint')}>
            {offers.mint}
          </button>
        )}
      </ObjectTitle>
      <ReadState live={live} what={`the account ${name}`} />
      {offers.mint && mint.rejection && (
        <RejectionNotice key="mint" verb="mint" rejection={mint.rejection} onRetry={retry} />
      )}
      {offers.revoke && revoke.rejection && (
        <RejectionNotice key="revoke" verb="revoke" rejection={revoke.rejection} onRetry={retry} />
      )}
      {credential && <Details credential={credential} />}
      {request && (
        <IssueDialog
          request={request}
          live={live}
          onAnswer={live.invalidate}
          onClose={() => setRequest(undefined)}
        />
      )}
    </div>
  )
}

function Details({ credential }: { readonly credential: Credential }) {
  const isTeam = hasTeamsName(credential)
  return (
    <div class="view">
      <Notices credential={credential} />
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

function Facts({ credential }: { readonly credential: Credential }) {
  const { user, person, address, format, maxExpirationSeconds, accountSet, application } = credential.spec
  const { notAfter } = credential.spec
  const { sessions } = credential.status
  const end = findEnd(credential)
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
      {(end || hasPassword(credential)) && (
        <Fact name={findExpiry(credential) ? 'Expired' : 'Expires'}>
          {end ? <FullTime at={end} /> : 'Never'}
        </Fact>
      )}
      {notAfter && (
        <Fact name="End date">
          <FullTime at={notAfter} />
        </Fact>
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
