/** What version 0.1.0 offered to other programs. Later versions may add to it, but must not remove anything. */
import { expect, expectTypeOf, test } from 'vitest'
import manifest from '../../package.json' with { type: 'json' }
import { createAdmissionApp } from '../../src/admission-app.ts'
import { createApp } from '../../src/app.ts'
import { parseCommandLine } from '../../src/cli/command-line.ts'
import { createDeps } from '../../src/cli/run-app.ts'
import * as client from '../../src/client/client.ts'
import { readConfig } from '../../src/config/config.ts'
import { parseCommandLine as parsePluginLine } from '../../src/kubectl/command-line.ts'
import { EXIT } from '../../src/kubectl/exit-codes.ts'
import { createServices } from '../../src/services.ts'
import { runCommand } from '../cli/command.ts'

const words = (text: string) => text.trim().split(/\s+/)

test('routes', async () => {
  const key = 'k'.repeat(32)
  const config = await readConfig({
    MINTONCE_TRUST_ANCHORS: 'on',
    MINTONCE_EVENTS_KEYS: key,
    MINTONCE_FLUX_KEYS: `${key}2`,
  })
  const unreachable = () => Promise.reject(new Error('there is no network'))
  const services = createServices(config, {
    deps: createDeps(config),
    kube: unreachable,
    getFor: () => unreachable,
    instance: 'test',
  })
  const routes = [...createApp(services).routes, ...createAdmissionApp(services).routes].map(
    ({ method, path }) => `${method} ${path.replace(/:\w+/g, '*')}`,
  )

  const api = '/apis/core.cozystack.io/v1alpha1'
  const ns = `${api}/namespaces/*`
  const gets = `/livez /healthz /readyz /version /apis /apis/core.cozystack.io ${api}
    /openapi/v2 /openapi/v3 /openapi/v3${api} ${ns}/credentials ${ns}/credentials/*`
  const posts = `${ns}/credentials/*/mint ${ns}/credentials/*/revoke ${ns}/helmreleases/*/sync
    ${ns}/tenantprojections/*/sync /events /tick /hooks/flux /admission/validate /admission/mutate`
  for (const path of words(gets)) expect(routes).toContain(`GET ${path}`)
  for (const path of words(posts)) expect(routes).toContain(`POST ${path}`)
})

const CLUSTER = '--context c --kubeconfig=file'
const CONVERT = `--definitions a --definitions b --platform-namespace p -n n --concurrency 64 --dry-run ${CLUSTER}`

test.each([
  ['-h', 'help'],
  ['--help', 'help'],
  ['--version', 'version'],
  ['demo', 'demo'],
  ['dev', 'dev'],
  ['dev --kubeconfig', 'dev'],
  [`dev ${CLUSTER}`, 'dev'],
  ['sweep', 'sweep'],
  [`sweep ${CLUSTER}`, 'sweep'],
  [`adopt -n n --release r --dry-run -o json ${CLUSTER}`, 'adopt'],
  ['adopt --namespace n --output table', 'adopt'],
  ['adopt -A', 'adopt'],
  ['adopt --all-namespaces', 'adopt'],
  [`convert hook more -o table ${CONVERT}`, 'convert'],
  [`convert job more -o json --deadline 86400 ${CONVERT}`, 'convert'],
  ['convert job --platform-namespace p', 'convert'],
  ['definition check a - --release b', 'definition-check'],
])('mintonce %s', (line, is) => {
  expect(parseCommandLine(words(line))).toMatchObject({ is })
})

test.each([
  ...[
    'a.b -n n --context c --kubeconfig file --cluster c --user u --request-timeout 30s --group example.org',
    'credential/a.b --namespace n --as u --as-group g --as-group h --as-uid 1 --dry-run none',
    'credentials.example.org/a.b --resource-version 1 --uid u --dry-run server -o json',
    '-h',
    '--help',
    '--version',
  ].flatMap(
    (line) =>
      [
        ['mint', line],
        ['revoke', line],
      ] as const,
  ),
  ['mint', 'a.b -o env --prefix PG_'],
  ['mint', 'a.b -o password'],
  ['mint', 'a.b -o uri --template postgresql://{username}:{password}@host/db'],
] as const)('kubectl %s %s', (verb, line) => {
  expect(parsePluginLine(verb, words(line))).not.toMatchObject({ is: 'mistake' })
})

test.each([
  ['--version', 0],
  ['sweep --kubeconfig=/nonexistent', 1],
  ['--unknown', 2],
])('mintonce %s exits with %i', async (line, code) => {
  expect(await runCommand(words(line))).toMatchObject({ code })
})

test('exit codes of the plug-ins', () => {
  expect(EXIT).toMatchObject({
    done: 0,
    failed: 1,
    usage: 2,
    forbidden: 3,
    notFound: 4,
    conflict: 5,
    unknown: 6,
    unavailable: 7,
  })
})

test('environment variables', async () => {
  const names = words(`LISTEN_ADDRESS API_GROUP AUDIENCES AUTHENTICATION_CONFIG_FILE AUTHENTICATION_CONFIG
    KEY_SET_URLS CLOCK_TOLERANCE_SECONDS DEADLINE_SECONDS KUBE_TIMEOUT_SECONDS DEFINITIONS_MAX_AGE_SECONDS
    DRAIN_SECONDS GRACE_SECONDS EVENTS_KEYS EVENTS_AUDIENCE EVENTS_SENDERS FLUX_KEYS WEBHOOK_HOSTS TRUST_ANCHORS
    TRUST_ANCHOR_LABELS TRUST_ANCHOR_NAMES LOG_LEVEL KUBE_URL KUBE_CA_FILE KUBE_TOKEN_FILE TLS_CERT_FILE
    TLS_KEY_FILE FRONT_PROXY REQUEST_HEADER_MAX_AGE_SECONDS METRICS_PORT ADMISSION_PORT ADMISSION_CLIENT_CA_FILE`)
  // An unknown name is refused even if it has no value.
  await expect(readConfig({ MINTONCE_UNKNOWN: undefined })).rejects.toThrow('MINTONCE_UNKNOWN')
  const env = Object.fromEntries(names.map((name) => [`MINTONCE_${name}`, undefined]))
  expect(await readConfig({ ...env, PORT: '8081' })).toMatchObject({ port: 8081 })
})

test('programs and client exports', () => {
  const programs = 'mintonce kubectl-mint kubectl-revoke kubectl_complete-mint kubectl_complete-revoke'
  expect(Object.keys(manifest.bin)).toEqual(expect.arrayContaining(words(programs)))
  expect(Object.keys(manifest.exports)).toContain('./client')
  expect(Object.keys(client.createClient({ baseUrl: 'https://mintonce.test' }))).toEqual(
    expect.arrayContaining(words('list get mint revoke sync')),
  )
  // `npm run types` fails if one of these is missing.
  expectTypeOf<
    [
      client.ClientOptions['baseUrl' | 'token' | 'fetch' | 'group'],
      client.Client,
      client.Address,
      client.ReleaseAddress,
      client.CallOptions['signal'],
      client.ListOptions['labelSelector' | 'limit' | 'continue'],
      client.IssueOptions['preconditions' | 'dryRun'],
      client.Preconditions['resourceVersion' | 'uid'],
      client.Answer<unknown>,
      client.Failure,
      client.Credential,
      client.CredentialList,
      client.Issued,
      client.Minted,
      client.Synced,
      client.ClientFailure,
      client.ForeignAnswer,
      client.Outcome,
      client.Refusal,
      client.Retry,
      client.Silence,
    ]
  >().toBeArray()
})
