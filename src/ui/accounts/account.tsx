/** The detail view of an account or team. It requires only `get`, so it works with a Role limited to that Credential. */

import { useEffect, useRef, useState } from 'hono/jsx/dom'
import type { Address, Credential } from '../../client/client.ts'
import { isPlaintext } from '../../client/password-state.ts'
import { visible } from '../../core/text.ts'
import { useWebUi } from '../context.ts'
import { IssueDialog } from '../issue/dialog.tsx'
import type { IssueRequest, Verb } from '../issue/request.ts'
import { ifCurrent, type Polled, useLive } from '../live.ts'
import { focusView } from '../navigation.ts'
import { CopyButton } from '../parts/copy.tsx'
import { DeliveryLink } from '../parts/link.tsx'
import { Badge, Card, Fact, FullTime, Mark } from '../parts/marks.tsx'
import { ReadState } from '../parts/states.tsx'
import { ObjectTitle } from '../parts/titles.tsx'
import { LIST_PACE, OBJECT_PACE } from '../poll.ts'
import { TeamAccess } from '../teams/access.tsx'
import { BlockNotice } from '../teams/block-notice.tsx'
import { describePerson, hasPersonsName, hasTeamsName } from '../teams/people.ts'
import { exactly, plural } from '../time.ts'
import { History } from './history.tsx'
import { indexTeams, type Judged, judge } from './judged.ts'
import { Notices, RejectionNotice } from './notices.tsx'
import { chooseOffers, type Offers } from './offers.ts'
import {
  describeState,
  describeWorks,
  explainVerdict,
  findEnd,
  findMessage,
  hasExpired,
  hasLivePassword,
} from './summary.ts'
import { useTrial } from './trial.ts'

export function Account({ namespace, name }: Address) {
  const { api, settings } = useWebUi()
  const live = useLive(() => api.credentials.get({ namespace, name }), OBJECT_PACE)
  const [request, setRequest] = useState<IssueRequest | undefined>(undefined)
  const [attempt, setAttempt] = useState(0)
  const { value: credential } = live
  const { account, listed, awaitsTeam } = useVerdict(credential)
  const offers = account ? chooseOffers(account) : {}
  const mint = useTrial('mint', offers.mint ? credential : undefined, attempt)
  const revoke = useTrial('revoke', offers.revoke ? credential : undefined, attempt)
  const open = (verb: Verb) => () => setRequest(credential && { verb, shown: credential })
  const retry = () => setAttempt(attempt + 1)
  useFocusAfterDialog(request !== undefined, offers)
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
        {offers.mint && mint.isDone && !mint.rejection && !awaitsTeam && (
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
      {account && <Details account={account} listed={listed} />}
      {request && (
        <IssueDialog
          request={request}
          live={live}
          team={account?.team}
          onAnswer={live.invalidate}
          onClose={() => setRequest(undefined)}
        />
      )}
    </div>
  )
}

/**
 * Judges the account. The namespace is listed only for a team's page, which shows the members, and for a member whose
 * password is in doubt, because the team may show that it has ended.
 */
function useVerdict(credential: Credential | undefined) {
  const { api } = useWebUi()
  const now = api.now()
  const isInDoubt =
    credential?.spec.team !== undefined && judge(credential, { now }).verdict.password === 'MayWork'
  const needsList = credential !== undefined && (isInDoubt || hasTeamsName(credential))
  const listed = useLive(
    needsList ? () => api.credentials.list(credential.metadata.namespace) : undefined,
    { ...LIST_PACE, endsOnDenial: true },
    credential?.metadata.resourceVersion,
  )
  const account =
    credential && judge(credential, { now, team: indexTeams(ifCurrent(listed) ?? [])(credential) })
  return { account, listed, awaitsTeam: isInDoubt && !listed.value && !listed.failure }
}

/** A dialog returns the focus to its button, but a revocation can remove that button before or after the dialog closes. */
function useFocusAfterDialog(isOpen: boolean, { mint, revoke }: Offers): void {
  const wasOpen = useRef(false)
  useEffect(() => {
    if (isOpen) wasOpen.current = true
    else if (wasOpen.current && document.activeElement === document.body) focusView()
  }, [isOpen, mint, revoke])
}

function Details({
  account,
  listed,
}: {
  readonly account: Judged
  readonly listed: Polled<readonly Credential[]>
}) {
  const { credential } = account
  const isTeam = hasTeamsName(credential)
  return (
    <div class="view">
      <Notices account={account} />
      {hasPersonsName(credential) && <BlockNotice member={credential} />}
      <div class="columns">
        <Card title={isTeam ? 'Your account' : 'Details'}>
          <Facts account={account} />
        </Card>
        <Card title={isTeam ? 'Your history' : 'History'}>
          <History account={account} />
        </Card>
      </div>
      {isTeam && <TeamAccess team={credential} listed={listed} />}
    </div>
  )
}

/** Names the end of a password. It is "Ended" only if the verdict agrees. */
function nameEnd({ credential, verdict }: Judged): string {
  if (hasExpired(credential) && verdict.reason !== 'LockedByDeletion') return 'Expired'
  if (verdict.password === 'Ended') return 'Ended'
  return credential.status.password.origin === 'Revoked' ? 'Revoked' : 'Expires'
}

function Facts({ account }: { readonly account: Judged }) {
  const { credential } = account
  const { user, person, address, format, maxExpirationSeconds, accountSet, application } = credential.spec
  const { notAfter } = credential.spec
  const { sessions } = credential.status
  const [end, explanation] = [findEnd(account), explainVerdict(account)]
  const { namespace } = credential.metadata
  return (
    <dl>
      <Fact name="State">
        <Badge {...describeState(account)} />
      </Fact>
      <Fact name="Password">
        <Mark {...describeWorks(account)} />
        <p class="muted">{explanation !== findMessage(account) && visible(explanation)}</p>
      </Fact>
      {(end || hasLivePassword(account)) && (
        <Fact name={nameEnd(account)}>{end ? <FullTime at={end} /> : 'Never'}</Fact>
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
