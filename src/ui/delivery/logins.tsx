/** The read-only pages for Logins: the list, and the details of one with the progress of its rotation. */
import type { Address } from '../../client/client.ts'
import { fullName, type Login } from '../../k8s/crds/login.ts'
import { type Judged, judge } from '../accounts/judged.ts'
import { RotateCommand } from '../accounts/rotate-command.tsx'
import { useWebUi } from '../context.ts'
import { ifCurrent, useLive } from '../live.ts'
import { Link } from '../parts/link.tsx'
import { Badge, Card, Fact, Mark, None, When } from '../parts/marks.tsx'
import { ReadState, Warnings } from '../parts/states.tsx'
import { ObjectTitle } from '../parts/titles.tsx'
import { OBJECT_PACE } from '../poll.ts'
import { ResourceList } from './list.tsx'
import { describeLogin, describeSchedule, describeUse, findCondition, findMainAccount } from './resources.ts'
import { listSteps } from './steps.ts'

const AccountLink = ({ namespace, name }: Address) => (
  <Link to={{ section: 'accounts', namespace, name }}>{name}</Link>
)

export const LoginList = ({ namespace }: { readonly namespace: string }) => (
  <ResourceList<Login>
    title="Logins"
    about="A Login delivers a password to an application and rotates it."
    section="logins"
    namespace={namespace}
    list={useWebUi().api.logins.list}
    locateAccounts={(login) => findMainAccount(login).namespace}
    describe={(login, accounts) => {
      const { name } = findMainAccount(login)
      return describeLogin(
        login,
        accounts.find(({ credential }) => credential.metadata.name === name),
      )
    }}
    columns={{
      Account: ({ status }) => (status?.active ? <AccountLink {...status.active} /> : <None />),
      'Last rotation': ({ status }) => <When at={status?.lastRotationTime} />,
      'Next rotation': ({ status }) => <When at={status?.nextRotationTime} />,
      'Waiting for': ({ status }) => status?.waitingFor ?? <None />,
    }}
  />
)

export function LoginDetails({ namespace, name }: Address) {
  const { api } = useWebUi()
  const live = useLive(() => api.logins.get({ namespace, name }), OBJECT_PACE)
  const { value: login } = live
  return (
    <div class="view">
      <ObjectTitle list="Logins" section="logins" namespace={namespace} name={name} />
      <ReadState live={live} what={`the Login ${name}`} />
      {login && <Warnings texts={listWarnings(login)} />}
      {login && <Cards key={fullName(findMainAccount(login))} login={login} />}
    </div>
  )
}

function Cards({ login }: { readonly login: Login }) {
  const { api } = useWebUi()
  // The Login has neither the AccountSet, nor a revocation that its controller has yet to notice.
  const live = useLive(() => api.credentials.get(findMainAccount(login)), {
    ...OBJECT_PACE,
    endsOnDenial: true,
  })
  const current = ifCurrent(live)
  const account = current && judge(current, { now: api.now() })
  return (
    <div class="columns">
      <Card title="Details">
        <Facts login={login} account={account} accountSet={live.value?.spec.accountSet} />
      </Card>
      <Card title="Rotation">
        <div class="view">
          <Steps login={login} account={account} />
          <p>
            To rotate the password, run <RotateCommand login={fullName(login.metadata)} />.
          </p>
        </div>
      </Card>
    </div>
  )
}

function listWarnings(login: Login): readonly string[] {
  const isWarning = ({ type, status }: { type: string; status: string }) =>
    (type === 'Rotatable' && status === 'False') || (type === 'Degraded' && status === 'True')
  return login.status?.conditions?.filter(isWarning).map(({ message }) => message) ?? []
}

interface CardProps {
  readonly login: Login
  /** The Login's main account, if it can be read. */
  readonly account: Judged | undefined
}

function Facts({ login, account, accountSet }: CardProps & { readonly accountSet: string | undefined }) {
  const { metadata, spec, status } = login
  const { names, namespace = metadata.namespace } = spec.credentials
  return (
    <dl>
      <Fact name="State">
        <Mark {...describeLogin(login, account)} />
      </Fact>
      <Fact name="Secret">
        <code>{spec.secret?.name ?? metadata.name}</code>
      </Fact>
      <Fact name="Accounts">
        {names.map((name) => (
          <p key={name}>
            <AccountLink namespace={namespace} name={name} />{' '}
            {name === status?.active?.name && <Badge {...describeUse(login, account)} />}
            {status?.retiring?.some((each) => each.name === name) && (
              <Badge tone="waiting" label="Retiring" />
            )}
          </p>
        ))}
      </Fact>
      {accountSet && (
        <Fact name="AccountSet">
          <Link to={{ section: 'account-sets', namespace, name: accountSet }}>{accountSet}</Link>
        </Fact>
      )}
      <Fact name="Schedule">{describeSchedule(login)}</Fact>
      <Fact name="Last rotation">
        <When at={status?.lastRotationTime} />
      </Fact>
      <Fact name="Next rotation">
        <When at={status?.nextRotationTime} />
      </Fact>
    </dl>
  )
}

function Steps({ login, account }: CardProps) {
  const message =
    findCondition(login, 'Ready')?.message ??
    'Not reconciled yet. Check that the Login controller is installed.'
  const waitingFor = login.status?.waitingFor
  const tones = {
    done: account?.verdict.reason === 'Applied' ? 'good' : 'neutral',
    current: describeLogin(login, account).tone,
    ahead: 'neutral',
  }
  const steps = listSteps(login)
  if (steps.length === 0) {
    const isReady = findCondition(login, 'Ready')?.status === 'True'
    return (
      <div class="view">
        <p>No rotation in progress.</p>
        <p class={isReady ? 'muted' : `notice ${tones.current}`}>{message}</p>
      </div>
    )
  }
  return (
    <ol class="timeline">
      {steps.map(({ title, state }) => (
        <li
          key={title}
          class={`${tones[state]} ${state}`}
          aria-current={state === 'current' ? 'step' : undefined}
        >
          <p>
            {title} {state === 'done' && <span class="muted">· done</span>}
          </p>
          {state === 'current' && <p class="muted">{message}</p>}
          {state === 'current' && waitingFor && (
            <p class="muted">
              Waiting for <code>{waitingFor}</code>
            </p>
          )}
        </li>
      ))}
    </ol>
  )
}
