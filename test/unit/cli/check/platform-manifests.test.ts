import { describe, expect, test } from 'vitest'
import { readText } from '../../../support/pages/page.ts'
import { check } from '../../../support/processes/check.ts'
import { TEMPLATE, TEMPLATE_SECRET } from '../../../support/samples/credential-template.ts'

const BROKER = await readText('examples/local-development/broker.yaml')
const [DEFINITION = '', RELEASE = ''] = BROKER.split('---\n')
const RESERVED = RELEASE.replace('producer', 'admin')
const NESTED = 'kind: HelmRelease\nmetadata: { name: broker-jobs-system }\n'
const together = (...documents: readonly string[]) => documents.join('\n---\n')

describe('a HelmRelease among the files', () => {
  test('is reported as ok', async () => {
    expect(await check([BROKER])).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('"broker-jobs": ok'),
    })
  })

  test.each([
    ['in the same file', [together(DEFINITION, RESERVED)]],
    ['in its own file', [DEFINITION, RESERVED]],
    ['next to a placeholder', [DEFINITION, `${RESERVED}    size: $SIZE`]],
  ])('fails for a reserved username %s', async (_, files) => {
    expect(await check(files)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('"admin" is reserved'),
    })
  })

  test('gets a warning for a user without a value, which has no account', async () => {
    expect(await check([BROKER.replace('producer: {}', 'producer:')])).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('warning: spec.values.users["producer"]: is null'),
    })
  })

  test('fails for the other problems that --release reports', async () => {
    expect(await check([BROKER.replace('producer: {}', 'producer: 1')])).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('spec.values.users["producer"]: must be a map'),
    })
  })

  test.each([
    ['broker-jobs', 'broker-$NAME'],
    ['producer', '$USER'],
    ['producer: {}', 'producer: $SETTINGS'],
    ['producer: {}', '$patch: replace'],
  ])('only gets a warning if %j becomes %j', async (finished, draft) => {
    expect(await check([BROKER.replace(finished, draft)])).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('may be due to a placeholder or a patch'),
    })
  })

  test('is skipped and named if it has no accounts', async () => {
    const { code, stdout } = await check([BROKER, NESTED, RELEASE.replace('kind: Broker', 'kind: Tenant')])
    expect(code).toBe(0)
    expect(stdout).toContain('1: HelmRelease "broker-jobs-system": skipped: lacks the application labels')
    expect(stdout).toContain('2: HelmRelease "broker-jobs": skipped: no definition of its kind Tenant')
  })
})

test('--release skips a release without accounts, unless the file has no other', async () => {
  expect(await check([DEFINITION], together(RELEASE, NESTED))).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('"broker-jobs-system": skipped'),
  })
  expect(await check([DEFINITION], NESTED)).toMatchObject({ code: 1 })
})

describe('a CredentialTemplate', () => {
  test('is summarized, and its exported release and Secret cause no message', async () => {
    expect(await check([together(TEMPLATE, TEMPLATE_SECRET), RELEASE])).toEqual({
      code: 0,
      stdout:
        '0: CredentialTemplate "broker-jobs.producer": ok: credential broker-jobs.producer, user "Producer", format sha256',
      stderr: '',
    })
  })

  test('is shown as an account of its release with --release', async () => {
    expect(await check([TEMPLATE], RELEASE)).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/^broker-jobs\.producer +Producer +tenant$/m),
    })
  })

  test.each([
    ['username:', 'user:', 'spec.username: required'],
    ['Producer', '7', 'spec.username: must be a string'],
    ['Producer', 'x'.repeat(64), 'spec.username: is longer than 63 bytes'],
    ['{ name: sha256 }', 'sha256', 'spec.format.name: required'],
    ['Enabled', 'true', 'spec.secret.labels["reconcile.fluxcd.io/watch"]: must be a string'],
    ['Enabled', 'a b', 'spec.secret.labels["reconcile.fluxcd.io/watch"]: the value must have'],
    ['.producer', '.Producer', 'metadata.name: must be a name'],
    ['producer', 'x'.repeat(240), 'use at most 245 characters'],
    ['cozystack.io', 'core.cozystack.io', 'apiVersion: must be cozystack.io/v1alpha1'],
    ['CredentialTemplate', 'CredentialsTemplate', 'kind: must be CredentialTemplate'],
  ])('fails if %j becomes %j', async (correct, wrong, problem) => {
    expect(await check([TEMPLATE.replace(correct, wrong)])).toEqual({
      code: 1,
      stdout: '',
      stderr: expect.stringContaining(problem),
    })
  })

  test.each([
    ['sha256', 'custom', '"custom" is not a built-in format'],
    ['format: { name: sha256 }', 'bucketAccess: { name: a }', 'an object store issues the keys'],
    ['sha256', '$FORMAT', 'spec.format.name still has a placeholder'],
    ['producer', '$USER', 'metadata.name still has a placeholder'],
  ])('gets a warning if %j becomes %j', async (usual, other, warning) => {
    expect(await check([TEMPLATE.replace(usual, other)])).toMatchObject({
      code: 0,
      stdout: expect.stringContaining(warning),
    })
  })

  test('of another project is ignored', async () => {
    const { code, stdout } = await check([
      together(DEFINITION, TEMPLATE.replace('cozystack.io', 'example.com')),
    ])
    expect([code, stdout]).toEqual([0, expect.not.stringContaining('CredentialTemplate')])
  })
})

describe('a Login whose account belongs to a CredentialTemplate', () => {
  const LOGIN = `
apiVersion: delivery.credentials.cozystack.io/v1alpha1
kind: Login
metadata: { name: jobs, namespace: shop }
spec: { credentials: { namespace: tenant-demo, names: [broker-jobs.producer] } }
`
  const naming = (login: string) => `annotations: { credentials.cozystack.io/deliver-to: ${login} }`
  const template = (metadata: string) => TEMPLATE.replace('tenant-demo', `tenant-demo, ${metadata}`)
  const secret = (login: string) => `${TEMPLATE_SECRET}  ${naming(login)}\n`

  test.each([
    ['the manifest of the template names it', template(naming('shop/jobs')), TEMPLATE_SECRET],
    ['the exported template names it', template(`uid: abc, ${naming('shop/jobs')}`), TEMPLATE_SECRET],
    ['the annotation of the template has a placeholder', template(naming('$LOGIN')), TEMPLATE_SECRET],
    ['the Secret names it', template(naming('shop/other')), secret('shop/jobs')],
    ['the template is not in the input', TEMPLATE_SECRET],
    ['the template in the input is not the owner', template('uid: other'), TEMPLATE_SECRET],
    ['the template is in another namespace', TEMPLATE.replace('tenant-demo', 'other'), TEMPLATE_SECRET],
    ['the Secret, which may name it, is not in the input', TEMPLATE],
  ])('is ok if %s', async (_, ...files) => {
    expect(await check([LOGIN, ...files])).toEqual({
      code: 0,
      stdout: expect.stringContaining('Login "jobs": ok'),
      stderr: '',
    })
  })

  test.each([
    [
      'neither names a Login',
      [TEMPLATE, TEMPLATE_SECRET],
      /CredentialTemplate \S+ does not name this Login: add .* shop\/jobs" to the template, because Cozystack drops/,
    ],
    [
      'the template names another Login',
      [template(naming('shop/other')), TEMPLATE_SECRET],
      /CredentialTemplate \S+ names Login "shop\/other", not this one/,
    ],
    [
      'the Secret overrides the template',
      [template(naming('shop/jobs')), secret('shop/other')],
      /Secret \S+ names Login "shop\/other".* remove the annotation from the Secret .* on CredentialTemplate/,
    ],
  ])('fails if %s', async (_, files, problem) => {
    expect(await check([LOGIN, ...files])).toMatchObject({ code: 1, stderr: expect.stringMatching(problem) })
  })
})
