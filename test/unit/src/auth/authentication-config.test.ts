import { rootCertificates } from 'node:tls'
import { describe, expect, test } from 'vitest'
import { type ParseOptions, parseAuthenticationConfig } from '../../../../src/auth/authentication-config.ts'

const CERTIFICATE = rootCertificates[0] ?? ''

const good = {
  issuer: { url: 'https://idp.example', audiences: ['mintonce'] },
  claimMappings: { username: { claim: 'sub', prefix: '' } },
}
const documentOf = (...jwt: readonly unknown[]) => ({
  apiVersion: 'apiserver.config.k8s.io/v1',
  kind: 'AuthenticationConfiguration',
  jwt,
})
/** The good entry with one part replaced. */
const withIssuer = (issuer: object) => documentOf({ ...good, issuer: { ...good.issuer, ...issuer } })
const withMappings = (mappings: object) =>
  documentOf({ ...good, claimMappings: { ...good.claimMappings, ...mappings } })
const withRules = (rules: object) => documentOf({ ...good, ...rules })

const problemsOf = (document: unknown, options?: ParseOptions): readonly string[] => {
  const parsed = parseAuthenticationConfig(document, options)
  return parsed.ok ? [] : parsed.problems
}

describe('a valid document', () => {
  test('returns its issuers, with every field', () => {
    const document = documentOf({
      issuer: {
        url: 'https://idp.example/realms/acme',
        discoveryURL: 'https://idp.internal/realms/acme/.well-known/openid-configuration',
        certificateAuthority: `# ours\n${CERTIFICATE}\n${rootCertificates[1]}\n`,
        audiences: ['mintonce', 'kubernetes'],
        audienceMatchPolicy: 'MatchAny',
      },
      claimMappings: {
        username: { claim: 'email', prefix: 'oidc:' },
        groups: { claim: 'roles', prefix: '' },
        uid: { claim: 'oid' },
        extra: [],
      },
      claimValidationRules: [{ claim: 'hd', requiredValue: 'acme.example' }, { claim: 'empty' }],
      userValidationRules: [],
    })
    expect(parseAuthenticationConfig(document)).toEqual({
      ok: true,
      issuers: [
        {
          url: 'https://idp.example/realms/acme',
          discoveryUrl: 'https://idp.internal/realms/acme/.well-known/openid-configuration',
          keySetUrl: undefined,
          certificateAuthority: `# ours\n${CERTIFICATE}\n${rootCertificates[1]}\n`,
          audiences: ['mintonce', 'kubernetes'],
          username: { claim: 'email', prefix: 'oidc:' },
          groups: { claim: 'roles', prefix: '' },
          uid: 'oid',
          requiredClaims: new Map([
            ['hd', 'acme.example'],
            ['empty', ''],
          ]),
        },
      ],
    })
  })

  test.each([
    ['v1beta1', { ...documentOf(good), apiVersion: 'apiserver.config.k8s.io/v1beta1' }],
    ['no issuers', documentOf()],
    ['no list of issuers', { apiVersion: 'apiserver.config.k8s.io/v1', kind: 'AuthenticationConfiguration' }],
    ['anonymous access switched off', { ...documentOf(good), anonymous: { enabled: false } }],
    ['nulls for what is left out', withMappings({ groups: null, uid: null, extra: null })],
    ['one audience and MatchAny', withIssuer({ audienceMatchPolicy: 'MatchAny' })],
    ['two issuers', documentOf(good, { ...good, issuer: { ...good.issuer, url: 'https://idp.example/' } })],
    [
      'the configuration directory of another cluster',
      withIssuer({ url: 'https://k8s.example/kubernetes.default.svc' }),
    ],
  ])('may have %s', (_, document) => {
    expect(problemsOf(document)).toEqual([])
  })

  test('takes the key set URL from a separate setting', () => {
    const keySetUrls = new Map([['https://idp.example', 'https://idp.internal/keys']])
    expect(parseAuthenticationConfig(documentOf(good), { keySetUrls })).toMatchObject({
      issuers: [{ url: 'https://idp.example', keySetUrl: 'https://idp.internal/keys' }],
    })
  })
})

describe('invalid documents', () => {
  test.each([undefined, null, 'text', 7, []])('rejects %j', (document) => {
    expect(problemsOf(document)).toEqual(['Invalid value: "<omitted>": must be an object'])
  })

  test.each([
    [{ ...documentOf(), kind: 'AuthorizationConfiguration' }, /^kind: Invalid value: "Authoriz/],
    [{ ...documentOf(), apiVersion: 'v1' }, /^apiVersion: Invalid value: "v1": must be apiserver/],
    [{ ...documentOf(), apiVersion: undefined }, /^apiVersion: Invalid value: "": /],
    [{ ...documentOf(), kind: undefined }, /^kind: Invalid value: "": /],
    [{ ...documentOf(), jwts: [] }, /^jwts: Forbidden: unknown field$/],
    [{ ...documentOf(), jwt: {} }, /^jwt: Invalid value: "<omitted>": must be a list$/],
    [{ ...documentOf(), anonymous: { enabled: true } }, /^anonymous.enabled: Invalid value: true: /],
    [
      { ...documentOf(), anonymous: { conditions: [{ path: '/livez' }] } },
      /^anonymous.conditions: Forbidden/,
    ],
    [documentOf(...Array.from({ length: 65 }, (_, index) => entryOf(index))), /^jwt: Too many: 65: /],
  ])('reports a top-level error: %#', (document, problem) => {
    expect(problemsOf(document)).toEqual([expect.stringMatching(problem)])
  })

  test('reports all errors of all issuers together, with their paths', () => {
    const document = documentOf(
      { issuer: { url: 'http://idp.example', audiences: [] }, claimMappings: { username: { claim: 'sub' } } },
      null,
      { ...good, claimMappings: 'sub' },
      {
        ...good,
        issuer: { ...good.issuer, url: 'https://idp.example', jwksURL: 'https://x.example' },
        more: 1,
      },
    )
    expect(problemsOf(document).map((problem) => problem.split(':')[0])).toEqual([
      'jwt[0].issuer.url',
      'jwt[0].issuer.audiences',
      'jwt[0].claimMappings.username.prefix',
      'jwt[1]',
      'jwt[1].issuer.url',
      'jwt[1].issuer.audiences',
      'jwt[1].claimMappings.username',
      'jwt[2].claimMappings',
      'jwt[2].claimMappings.username',
      'jwt[3].more',
      'jwt[3].issuer.jwksURL',
      'jwt[3].issuer.url',
    ])
  })
})

const entryOf = (index: number) => ({
  ...good,
  issuer: { ...good.issuer, url: `https://idp-${index}.example` },
})

/** Wording of `k8s.io/apiserver/pkg/apis/apiserver/validation`, where upstream has the rule. */
describe('issuer', () => {
  test.each([
    ['url', '', 'Required value'],
    ['url', undefined, 'Required value'],
    ['url', 7, 'Invalid value: "<omitted>": must be a string'],
    ['url', 'idp.example', 'Invalid value: "idp.example": must be an absolute URL'],
    ['url', ' https://idp.example', 'must be an absolute URL'],
    ['url', 'http://idp.example', 'URL scheme must be https'],
    ['url', 'http://127.0.0.1:1', 'URL scheme must be https'],
    ['url', 'https://i.example?a', 'URL must not contain a query'],
    ['url', 'https://i.example#a', 'URL must not contain a fragment'],
    ['url', 'https://me:hidden@i.example', '"<omitted>": URL must not contain a username or password'],
    ['discoveryURL', 'https://idp.example/', 'discoveryURL must be different from URL'],
    ['discoveryURL', 'http://idp.example/x', 'URL scheme must be https'],
    ['audiences', undefined, 'Required value: at least one jwt[0].issuer.audiences is required'],
    ['audiences', [], 'Required value: at least one jwt[0].issuer.audiences is required'],
    ['audiences', 'a', 'must be a list'],
    ['audiences', [''], '[0]: Required value'],
    ['audiences', [7], '[0]: Invalid value: "<omitted>": must be a string'],
    ['audienceMatchPolicy', 'MatchAll', 'must be empty or MatchAny for single audience'],
    ['egressSelectorType', 'cluster', 'Forbidden: mintonce connects to the issuer directly'],
    ['audience', 'x', 'Forbidden: unknown field'],
  ])('%s must not be %j', (field, value, problem) => {
    const problems = problemsOf(withIssuer({ [field]: value }))
    expect(problems).toEqual([expect.stringContaining(problem)])
    expect(problems[0]).toContain(`jwt[0].issuer.${field}`)
  })

  test('several audiences must be distinct, and need MatchAny', () => {
    expect(problemsOf(withIssuer({ audiences: ['a', 'a'] }))).toEqual([
      'jwt[0].issuer.audiences[1]: Duplicate value: "a"',
      expect.stringContaining('audienceMatchPolicy must be MatchAny for multiple audiences'),
    ])
  })

  test.each([
    ['no PEM', 'certificate'],
    ['a path', '/etc/ssl/ca.crt'],
    ['a private key', `${CERTIFICATE}\n-----BEGIN PRIVATE KEY-----\nMIIB\n-----END PRIVATE KEY-----\n`],
    ['no base64', '-----BEGIN CERTIFICATE-----\n!!!!\n-----END CERTIFICATE-----\n'],
    ['no DER', '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n'],
    ['a second certificate without its end', `${CERTIFICATE}\n-----BEGIN CERTIFICATE-----\nMIIB\n`],
  ])('a certificateAuthority that is %s is reported without its value', (_, certificateAuthority) => {
    expect(problemsOf(withIssuer({ certificateAuthority }))).toEqual([
      'jwt[0].issuer.certificateAuthority: Invalid value: "<omitted>": must be certificates in PEM',
    ])
  })

  test('rejects two issuers with the same url or discoveryURL', () => {
    const discoveryURL = 'https://idp.internal/discovery'
    const other = { ...good, issuer: { ...good.issuer, discoveryURL } }
    expect(problemsOf(documentOf(other, other))).toEqual([
      'jwt[1].issuer.url: Duplicate value: "https://idp.example"',
      'jwt[1].issuer.discoveryURL: Duplicate value: "https://idp.internal/discovery"',
    ])
  })

  test.each([
    'https://kubernetes.default.svc',
    'https://kubernetes.default.svc/',
    'https://kubernetes.default.svc.cluster.local',
    'https://KUBERNETES.default.svc.cozy.local:443/x',
    'https://kubernetes.default',
    'https://oidc.cloud.example/id/42',
    'https://oidc.cloud.example/id/42/',
  ])("%s, the cluster's own issuer, is rejected", (url) => {
    const options = { serviceAccountIssuers: ['https://oidc.cloud.example/id/42'] }
    expect(problemsOf(withIssuer({ url }), options)).toEqual([
      expect.stringMatching(/^jwt\[0\]\.issuer\.url: .*URL must not be the cluster's ServiceAccount issuer/),
    ])
  })

  test('allows HTTP only for loopback, and only when enabled', () => {
    const options = { allowLoopbackHttp: true }
    for (const url of ['http://127.0.0.1:8080', 'http://localhost:1/a', 'http://[::1]:1']) {
      expect(problemsOf(withIssuer({ url }), options)).toEqual([])
    }
    for (const url of ['http://idp.example', 'http://127.0.0.1.idp.example', 'http://localhost.example']) {
      expect(problemsOf(withIssuer({ url }), options)).toHaveLength(1)
    }
  })

  test('a key set URL must use HTTPS and belong to a configured issuer', () => {
    const keySetUrls = new Map([
      ['https://idp.example', 'http://idp.example/keys'],
      ['https://idp.example/', 'https://idp.example/keys'],
    ])
    expect(problemsOf(documentOf(good), { keySetUrls })).toEqual([
      'address of the key set of "https://idp.example": URL scheme must be https',
      'address of a key set: "https://idp.example/" is not the issuer.url of any entry of jwt',
    ])
  })

  test('a key set URL must not contain credentials', () => {
    const keySetUrls = new Map([['https://idp.example', 'https://a:secret@idp.example/keys']])
    expect(problemsOf(documentOf(good), { keySetUrls })).toEqual([
      'address of the key set of "https://idp.example": URL must not contain a username or password',
    ])
  })
})

describe('claimMappings', () => {
  test.each([
    [{ username: undefined }, 'username: Required value: claim is required'],
    [{ username: {} }, 'username: Required value: claim is required'],
    [{ username: { claim: 7, prefix: '' } }, 'username.claim: Invalid value: "<omitted>": must be a string'],
    [
      { username: { expression: 'claims.sub' } },
      'username.expression: Forbidden: CEL expressions are not supported',
    ],
    [{ groups: { expression: 'x' } }, 'groups.expression: Forbidden: CEL expressions are not supported'],
    [{ uid: { expression: 'x' } }, 'uid.expression: Forbidden: CEL expressions are not supported'],
    [
      { extra: [{ key: 'a/b', valueExpression: 'x' }] },
      'extra: Forbidden: CEL expressions are not supported',
    ],
    [{ groups: { prefix: 'a' } }, 'groups.prefix: Forbidden: may not be specified without claim'],
    [{ groups: { claim: 'a', prefix: 7 } }, 'groups.prefix: Invalid value: "<omitted>": must be a string'],
    [
      { groups: { claim: 'a', prefix: 'system:' } },
      'groups.prefix: Invalid value: "system:": names that begin with system: belong to Kubernetes',
    ],
    [{ uid: { claim: 'a', prefix: '' } }, 'uid.prefix: Forbidden: unknown field'],
    [{ user: {} }, 'user: Forbidden: unknown field'],
  ])('%j', (mappings, problem) => {
    expect(problemsOf(withMappings(mappings))).toEqual([`jwt[0].claimMappings.${problem}`])
  })

  test.each(['username', 'groups'])('a claim of %s without a prefix is rejected', (mapping) => {
    expect(problemsOf(withMappings({ [mapping]: { claim: 'sub' } }))).toEqual([
      `jwt[0].claimMappings.${mapping}.prefix: Required value: prefix is required when claim is set. It can be set to an empty string to disable prefixing`,
    ])
  })
})

test.each([
  [[{}], '[0]: Required value: claim is required'],
  [[{ expression: 'true' }], '[0].expression: Forbidden: CEL expressions are not supported'],
  [
    [{ claim: 'a', message: 'b' }],
    '[0].message: Invalid value: "<omitted>": may not be specified when claim is set',
  ],
  [[{ claim: 'a' }, { claim: 'a' }], '[1].claim: Duplicate value: "a"'],
  [[{ claim: 'a', requiredValue: true }], '[0].requiredValue: Invalid value: "<omitted>": must be a string'],
  [[{ claim: 'a', value: 'b' }], '[0].value: Forbidden: unknown field'],
])('rejects the claimValidationRules %j', (claimValidationRules, problem) => {
  expect(problemsOf(withRules({ claimValidationRules }))).toEqual([`jwt[0].claimValidationRules${problem}`])
})

test('rejects userValidationRules', () => {
  const problems = problemsOf(withRules({ userValidationRules: [{ expression: 'true' }] }))
  expect(problems).toEqual(['jwt[0].userValidationRules: Forbidden: CEL expressions are not supported'])
})
