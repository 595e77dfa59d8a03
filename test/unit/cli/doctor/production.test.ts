/** `doctor --production`, and the warning about obsolete bindings. Each case undoes one protection of a hardened cluster. */
import { describe, expect, test } from 'vitest'
import type { ReportedFinding } from '../../../../cli/doctor/finding.ts'
import { ACCOUNT_SET_API_VERSION } from '../../../../src/k8s/crds/account-set.ts'
import type { Anything } from '../../../support/kube.ts'
import { readObjects } from '../../../support/pages/page.ts'
import { account, answerTo, type Case, set } from './cases.ts'
import { type Cluster, createCluster, OPERATOR, object } from './cluster.ts'

const RBAC = 'rbac.authorization.k8s.io/v1'
const ROLE_BINDINGS = await readObjects('examples/getting-started/installation/role-bindings.yaml')
const ROLES: readonly string[] = ROLE_BINDINGS.map(({ metadata }: Anything) => metadata.name)
const HOLDERS = {
  mintonce: 'mintonce:accounts',
  'mintonce-logins': 'mintonce:logins:applications',
  'mintonce-operator': 'mintonce:operator',
}

const accountSet = (cluster: Cluster) => cluster.find('AccountSet', 'orders')
const server = (cluster: Cluster) => accountSet(cluster).spec.server
const containerOf = (cluster: Cluster, name: string) =>
  cluster.find('Deployment', name).spec.template.spec.containers[0]
const removeAll = (cluster: Cluster, isUnwanted: (each: Anything) => boolean) =>
  set(cluster, { objects: cluster.objects.filter((each) => !isUnwanted(each)) })
const bindEverywhere = (cluster: Cluster, ...roles: readonly string[]) =>
  cluster.add(...roles.map((role) => object(RBAC, 'ClusterRoleBinding', role)))
const OF_RELEASE = { annotations: { 'meta.helm.sh/release-name': 'mint' } }
const useHelm = (cluster: Cluster) =>
  set(cluster.find('Deployment', 'mintonce-apiserver').metadata, OF_RELEASE)

/** Like the quick start. Only a ClusterRoleBinding allows access to the Secrets of all namespaces. */
function createHardened(): Cluster {
  const cluster = createCluster('apiserver')
  cluster.add(...OPERATOR, ...ROLE_BINDINGS, object(RBAC, 'ClusterRole', 'mintonce:accounts'), {
    apiVersion: ACCOUNT_SET_API_VERSION,
    kind: 'AccountSet',
    metadata: { name: 'orders', namespace: 'db' },
    spec: {
      server: {
        engine: 'postgresql',
        host: 'orders',
        adminSecret: 'admin',
        clientTLS: { mode: 'verify-full' },
      },
      accounts: [{ name: 'web', deliverTo: 'shop/orders' }],
      teams: [{ name: 'analysts', maxTTL: '8h' }],
    },
    status: { adminIsSuperuser: false },
  })
  removeAll(cluster, ({ kind, metadata }) => kind === 'ClusterRoleBinding' && ROLES.includes(metadata.name))
  containerOf(cluster, 'mintonce-operator').args.push('--namespace=db')
  containerOf(cluster, 'mintonce-logins').args.push('--namespace=shop')
  cluster.allows = (name, { resource, namespace }) =>
    resource === 'secrets' && (!namespace || namespace === 'kube-system')
      ? Boolean(cluster.find('ClusterRoleBinding', HOLDERS[name as keyof typeof HOLDERS]))
      : name !== 'nobody'
  return cluster
}

/** Like a default installation. */
function unrestrict(cluster: Cluster): void {
  removeAll(cluster, ({ kind, metadata }) => kind === 'RoleBinding' && ROLES.includes(metadata.name))
  bindEverywhere(cluster, ...ROLES)
  for (const name of ['mintonce-operator', 'mintonce-logins']) containerOf(cluster, name).args.pop()
}

const toLine = ({ level, object, problem, remedy }: ReportedFinding) =>
  `${level} ${object}: ${problem} => ${remedy}`
const listOpen = (findings: readonly ReportedFinding[], check: ReportedFinding['check']) =>
  findings.filter((each) => each.check === check && each.level !== 'ok').map(toLine)

const MANUAL = /^skipped the rest of the checklist: doctor cannot check backups/

async function expectOpen(cluster: Cluster, expected: readonly RegExp[], namespace?: string) {
  expect(listOpen(await cluster.examineForProduction(namespace), 'production')).toEqual(
    [...expected, MANUAL].map((each) => expect.stringMatching(each)),
  )
}

const undo = (cases: readonly Case[]) =>
  test.for(cases)('%s', async ([, change, ...expected]) => {
    const cluster = createHardened()
    change(cluster)
    await expectOpen(cluster, expected)
    expect((await cluster.examine()).filter(({ check }) => check === 'production')).toEqual([])
  })

test('a hardened cluster has only the items that cannot be checked, and is not called ready', async () => {
  const cluster = createHardened()
  await expectOpen(cluster, [])
  const findings = await cluster.examineForProduction()
  expect(findings.filter(({ check, level }) => check === 'production' && level === 'ok')).toHaveLength(2)
  expect(JSON.stringify(findings)).not.toMatch(/ready for/i)
})

describe('an AccountSet with', () =>
  undo([
    ...(['require', 'disable'] as const).flatMap((mode): Case[] => [
      [
        `tls.mode ${mode}`,
        (c) => set(server(c), { tls: { mode } }),
        new RegExp(`^error accountset/orders in db: the operator does not verify .* is ${mode} =>`),
      ],
      [
        `clientTLS.mode ${mode}`,
        (c) => set(server(c), { clientTLS: { mode } }),
        new RegExp(`^error .* spec.server.clientTLS.mode is ${mode} => first set spec.secret.caFile`),
      ],
    ]),
    ['verify-ca', (c) => set(server(c), { tls: { mode: 'verify-ca' }, clientTLS: { mode: 'verify-ca' } })],
    ['an inherited mode that verifies the server', (c) => delete server(c).clientTLS],
    [
      'an inherited mode that does not',
      (c) => [
        set(server(c), { tls: { mode: 'require' }, clientTLS: undefined }),
        set(accountSet(c).status, { inheritedClientTLS: 'require' }),
      ],
      /^error .* the operator does not verify .* also set spec.server.clientTLS.mode to require/,
      /^error .* its clients are not told to verify/,
    ],
    [
      'users that had passwords without TLS',
      (c) => [delete server(c).clientTLS, set(accountSet(c).status, { needsClientTLS: true })],
      /^error .* spec.server.clientTLS is not set/,
    ],
    [
      'clientTLS.mode unspecified',
      (c) => set(server(c), { clientTLS: { mode: 'unspecified' } }),
      /^error .* spec.server.clientTLS.mode is unspecified/,
    ],
    ...['127.0.0.1', 'localhost:5432', '[::1]:5432'].map(
      (host): Case => [
        `a proxy at ${host}`,
        (c) => set(server(c), { host, tls: { mode: 'disable' }, clientTLS: undefined }),
        /^warning .* the operator does not verify/,
        /^warning .* its clients/,
      ],
    ),
    [
      'a shared proxy for the operator, and sidecars for the clients',
      (c) => set(server(c), { clientHost: '127.0.0.1', tls: { mode: 'disable' }, clientTLS: undefined }),
      /^warning .* the operator does not verify/,
      /^warning .* its clients/,
    ],
    [
      'a host that only starts like a loopback address',
      (c) => set(server(c), { host: 'localhost.example.org', tls: { mode: 'disable' } }),
      /^error .* the operator does not verify/,
    ],
    ['a superuser', (c) => set(accountSet(c).status, { adminIsSuperuser: true }), /^error .* is a superuser/],
    ['no status', (c) => delete accountSet(c).status, /^error .* whether the admin user is a superuser/],
    [
      'no policy against risky edits',
      (c) => c.remove('ValidatingAdmissionPolicyBinding', 'mintonce-risky-edits'),
      /^error validatingadmissionpolicybinding\/mintonce-risky-edits: is missing/,
    ],
    [
      'a personal account without maxTTL',
      (c) => accountSet(c).spec.accounts.push({ name: 'jane' }, { name: 'li', maxTTL: '1h' }),
      /^warning .* need not expire: jane =>/,
    ],
  ]))

test('reports a missing protection policy only once', async () => {
  const cluster = createHardened()
  cluster.remove('ValidatingAdmissionPolicyBinding', 'mintonce-risky-edits')
  const findings = await cluster.examineForProduction()
  expect(findings.filter(({ object }) => object.endsWith('/mintonce-risky-edits'))).toMatchObject([
    { level: 'error' },
  ])
})

const ALL = 'serviceaccount/mintonce, serviceaccount/mintonce-logins, serviceaccount/mintonce-operator'

const COZYSTACK_RULES = (await readObjects('deploy/charts/mintonce/manifests/cozystack.yaml')).find(
  ({ kind, metadata }: Anything) => kind === 'ClusterRole' && metadata.name === 'mintonce:accounts',
).rules
const addCozystack = (cluster: Cluster) =>
  cluster.add(
    ...['ApplicationDefinition', 'CredentialTemplate'].map((kind) =>
      object('cozystack.io/v1alpha1', kind, 'other'),
    ),
  )

describe('access to Secrets with', () =>
  undo([
    ['the default manifests', unrestrict, new RegExp(`^error ${ALL}: can read every Secret .* => restrict`)],
    [
      "Helm's defaults",
      (c) => [unrestrict(c), useHelm(c)],
      /^error .* => helm upgrade mint .* --set-string 'rbac.namespaces={db}' --set-string 'logins.namespaces={shop}' #/,
    ],
    [
      'a namespace whose name Helm would read as a number',
      (c) => [
        unrestrict(c),
        useHelm(c),
        c.add({ ...account(c), metadata: { ...account(c).metadata, namespace: '2024' } }),
      ],
      / --set-string 'rbac.namespaces=\{2024,db\}' /,
    ],
    [
      'a Login controller that has no Login yet',
      (c) => [unrestrict(c), useHelm(c), c.remove('Login', 'orders')],
      /^error .* => restrict mintonce/,
    ],
    [
      'an obsolete binding',
      (c) => bindEverywhere(c, 'mintonce:operator'),
      /^error serviceaccount\/mintonce-operator: .* => kubectl delete clusterrolebinding mintonce:operator #/,
    ],
    [
      "somebody else's binding",
      (c) => {
        const { allows } = c
        c.allows = (name, wanted) =>
          (name === 'mintonce-logins' && wanted.verb === 'list') || allows(name, wanted)
      },
      /^error serviceaccount\/mintonce-logins: .* not one of mintonce's/,
    ],
    [
      'a binding in kube-system',
      (c) => {
        const { allows } = c
        c.allows = (name, wanted) =>
          (name === 'mintonce' && wanted.namespace === 'kube-system') || allows(name, wanted)
      },
      /^error serviceaccount\/mintonce: can read the Secrets in kube-system/,
    ],
    [
      'a Role for one named Secret in kube-system',
      (c) => {
        const rules = [
          { apiGroups: [''], resources: ['secrets'], verbs: ['get'], resourceNames: ['token', 'other'] },
        ]
        c.add({ ...object('rbac.authorization.k8s.io/v1', 'Role', 'kube-system/one-secret'), rules })
        const { allows } = c
        c.allows = (name, wanted) =>
          (name === 'mintonce' && wanted.namespace === 'kube-system' && wanted.name === 'token') ||
          allows(name, wanted)
      },
      /^error serviceaccount\/mintonce: can read secret\/token in kube-system/,
    ],
    [
      'a platform variant',
      (c) => [unrestrict(c), c.remove('ClusterRole', 'mintonce:accounts')],
      new RegExp(`^warning ${ALL}: can read every Secret`),
    ],
    [
      "a standalone installation beside Cozystack's CRDs",
      (c) => [unrestrict(c), addCozystack(c)],
      new RegExp(`^error ${ALL}: can read every Secret`),
    ],
    [
      'the variant for Cozystack, on Cozystack',
      (c) => [
        unrestrict(c),
        addCozystack(c),
        set(c.find('ClusterRole', 'mintonce:accounts'), { rules: COZYSTACK_RULES }),
      ],
      new RegExp(`^warning ${ALL}: can read every Secret`),
    ],
    [
      'the variant for Cozystack, elsewhere',
      (c) => [unrestrict(c), set(c.find('ClusterRole', 'mintonce:accounts'), { rules: COZYSTACK_RULES })],
      new RegExp(`^error ${ALL}: can read every Secret`),
    ],
    [
      'a worker',
      (c) => [unrestrict(c), removeAll(c, ({ kind }) => ['Deployment', 'APIService'].includes(kind))],
      new RegExp(`^error ${ALL}: can read every Secret`),
    ],
  ]))

describe('a check fails without permission for', () =>
  undo([
    ['access reviews', (c) => answerTo(c, /subjectaccessreviews$/, 403), /^error .* subjectaccessreviews/],
    ['admission policies', (c) => answerTo(c, /mintonce-risky-edits$/, 403), /^error .*mintonce-risky-edits/],
    [
      'a ConfigMap that the TLS check would do without',
      (c) => {
        set(containerOf(c, 'orders'), { envFrom: [{ configMapRef: { name: 'settings' } }] })
        answerTo(c, /configmaps\/settings$/, 403)
      },
      /^error your permissions: you may not get configmaps\/settings in namespace shop/,
    ],
  ]))

describe('what keeps a check from running', () => {
  const listErrors = (findings: readonly ReportedFinding[]) =>
    findings.filter(({ level }) => level === 'error').map(({ check, reason }) => `${check} ${reason}`)

  /** A cluster that passes the checklist. */
  function createPassing(): Cluster {
    const cluster = createHardened()
    accountSet(cluster).status.conditions = [{ type: 'Ready', status: 'True', observedGeneration: 1 }]
    return cluster
  }

  test.for<[string, Case[1], ...string[]]>([
    ['AccountSets', (c) => answerTo(c, /accountsets$/, 403), 'account-sets Forbidden'],
    ['Secrets', (c) => answerTo(c, /^\/api\/v1\/secrets$/, 403), 'accounts Forbidden'],
    ['Logins', (c) => answerTo(c, /v1alpha1\/logins$/, 403), 'logins Forbidden'],
    ['Credentials', (c) => answerTo(c, /credentials$/, 403), 'api Forbidden'],
    ['the status', (c) => delete accountSet(c).status.adminIsSuperuser, 'production StatusMissing'],
  ])('is one error, and only with --production: %s', async ([, change, ...expected]) => {
    const cluster = createPassing()
    change(cluster)
    expect(listErrors(await cluster.examineForProduction())).toEqual(expected)
    expect(listErrors(await cluster.examine())).toEqual([])
  })

  test('is an error if the user has no permission at all', async () => {
    const cluster = answerTo(createPassing(), /^\/api\/v1\/|^\/apis\/[^/]+\/[^/]+\/./, 403)
    expect(listErrors(await cluster.examineForProduction())).toContain('installation Forbidden')
  })

  test('is not named as the cause of another error', async () => {
    const cluster = answerTo(createPassing(), /subjectaccessreviews$/, 403)
    set(cluster.find('Deployment', 'mintonce-apiserver').status, { readyReplicas: 0 })
    expect(listErrors(await cluster.examineForProduction())).toContain('pods NotReady')
  })

  test.each([undefined, 'db'])(
    'is no error if it is a manual item, or the namespace %s',
    async (namespace) => {
      expect(listErrors(await createPassing().examineForProduction(namespace))).toEqual([])
    },
  )

  test('is no error if only --server is missing', async () => {
    const findings = await createCluster('knative').examineForProduction()
    expect(findings.filter(({ check }) => check === 'api')).toMatchObject([{ level: 'skipped' }])
  })
})

describe('no command restricts the namespaces after a partial read, because it could stop revocations in the others', () => {
  test.each([
    ['with -n', () => undefined, 'db'],
    ['without permission for Logins', (c: Cluster) => answerTo(c, /v1alpha1\/logins$/, 403), undefined],
  ])('%s', async (_, change, namespace) => {
    const cluster = createHardened()
    for (const each of [unrestrict, useHelm, change]) each(cluster)
    const others = namespace ? [/^skipped AccountSets in other namespaces/] : []
    await expectOpen(cluster, [/^error .* every Secret .* => restrict mintonce/, ...others], namespace)
  })
})

describe('without --production', () => {
  const unbind = (cluster: Cluster, role: string) => cluster.remove('RoleBinding', role)
  const ownBindings = (cluster: Cluster) => {
    for (const each of cluster.objects) if (each.kind === 'RoleBinding') set(each.metadata, OF_RELEASE)
  }

  test.for<Case>([
    ['a restricted installation has no warning', () => undefined],
    ['a default installation has no warning', unrestrict],
    [
      'a mint service that serves all namespaces beside restricted controllers has no warning',
      (c) => [unbind(c, 'mintonce:accounts'), bindEverywhere(c, 'mintonce:accounts')],
    ],
    ...ROLES.map(
      (role): Case => [
        `the obsolete ${role} has a warning`,
        (c) => bindEverywhere(c, role),
        new RegExp(`^warning clusterrolebinding/${role}: .* => kubectl delete clusterrolebinding ${role} #`),
      ],
    ),
    ...ROLES.map(
      (role): Case => [
        `the RoleBinding ${role} with the wrong ServiceAccount does not replace it`,
        (c) => [bindEverywhere(c, role), set(c.find('RoleBinding', role).subjects[0], { name: 'typo' })],
        new RegExp(
          `^warning .* => bind ${role} in \\w+ to the ServiceAccount mintonce/mintonce\\S* .*, and then run`,
        ),
      ],
    ),
    ...(
      [
        [
          'in another namespace',
          { subjects: [{ kind: 'ServiceAccount', name: 'mintonce-operator' }] },
          'bind',
        ],
        ['without subjects', { subjects: undefined }, 'bind'],
        ['of a Role with the same name', { roleRef: { kind: 'Role', name: 'mintonce:operator' } }, 'bind'],
        [
          'as a user',
          { subjects: [{ kind: 'User', name: 'system:serviceaccount:mintonce:mintonce-operator' }] },
          'kubectl delete',
        ],
        [
          'as a group',
          { subjects: [{ kind: 'Group', name: 'system:serviceaccounts:mintonce' }] },
          'kubectl delete',
        ],
      ] as const
    ).map(
      ([title, fields, remedy]): Case => [
        `a binding for the operator ${title} has the remedy "${remedy}"`,
        (c) => [
          bindEverywhere(c, 'mintonce:operator'),
          set(c.find('RoleBinding', 'mintonce:operator'), fields),
        ],
        new RegExp(`^warning .* => ${remedy} `),
      ],
    ),
    [
      'a binding that the operator still needs must be replaced first',
      (c) => [unbind(c, 'mintonce:operator'), bindEverywhere(c, 'mintonce:operator')],
      /^warning .* => bind mintonce:operator in db .*, and then run: kubectl delete/,
    ],
  ])('%s', async ([, change, ...expected]) => {
    const cluster = createHardened()
    change(cluster)
    expect(listOpen(await cluster.examine(), 'namespaces')).toEqual(
      expected.map((each) => expect.stringMatching(each)),
    )
  })

  test('a namespace is added to rbac.namespaces if the release has that value, and not bound manually', async () => {
    const cluster = createHardened()
    for (const each of [useHelm, ownBindings]) each(cluster)
    const { allows } = cluster
    cluster.allows = (name, wanted) => wanted.namespace !== 'default' && allows(name, wanted)
    for (const each of [accountSet(cluster), account(cluster)])
      cluster.add({ ...each, metadata: { ...each.metadata, namespace: 'default' } })
    cluster.add({ ...accountSet(cluster), metadata: { name: 'new', namespace: 'hr' } })
    const remedies = (await cluster.examine())
      .filter(({ problem }) => /no binding lets|does not serve the AccountSets/.test(problem))
      .map(({ remedy }) => remedy)
    expect(remedies).toEqual(
      Array(3).fill(expect.stringMatching(/^helm .* 'rbac.namespaces={db,default,hr}' #/)),
    )
  })
})
