import { describe, expect, test } from 'vitest'
import { check, checkObjects } from '../../../support/processes/check.ts'

const LOGIN = {
  apiVersion: 'delivery.credentials.cozystack.io/v1alpha1',
  kind: 'Login',
  metadata: { name: 'db-login' },
  spec: { credentials: { names: ['main.app'] } },
}

const fromSecret = (name: string, key: string, secret = 'db-login') => ({
  name,
  valueFrom: { secretKeyRef: { name: secret, key } },
})

async function warningsAbout(image: string, env: readonly object[], chart = 'other-1.0.0') {
  const { code, stdout, stderr } = await checkObjects([
    LOGIN,
    {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name: 'web', labels: { 'helm.sh/chart': chart } },
      spec: { template: { spec: { containers: [{ image, env }] } } },
    },
  ])
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
  return stdout.match(/(?<=warning: ).*saves its password.*/g) ?? []
}

const WORDPRESS = fromSecret('WORDPRESS_DATABASE_PASSWORD', 'password')
const override = (value: string) => ({ name: 'WORDPRESS_OVERRIDE_DATABASE_SETTINGS', value })
const NEXTCLOUD = fromSecret('POSTGRES_PASSWORD', 'password')
const NC_USER = fromSecret('NC_dbuser', 'username')
const MATTERMOST = fromSecret('MM_CONFIG', 'password')

test.each([
  [
    'WordPress, by its image',
    'docker.io/bitnami/wordpress:6',
    [WORDPRESS, override('no')],
    undefined,
    /set WORDPRESS_OVERRIDE_DATABASE_SETTINGS to yes/,
  ],
  [
    'WordPress, by its chart',
    'mirror.example:5000/blog:6',
    [WORDPRESS],
    'wordpress-27.0.0',
    /^Deployment "web" runs WordPress/,
  ],
  [
    'Nextcloud with one of two variables',
    'nextcloud@sha256:00',
    [NEXTCLOUD, NC_USER],
    undefined,
    /: set NC_dbpassword to the password/,
  ],
  [
    'Mattermost',
    'mattermost/mattermost-team-edition:11',
    [MATTERMOST],
    undefined,
    /MM_SQLSETTINGS_DATASOURCE to the same value as MM_CONFIG/,
  ],
  [
    'Ghost',
    'bitnamilegacy/ghost',
    [fromSecret('GHOST_DATABASE_PASSWORD', 'password')],
    undefined,
    /do not rotate this Login/,
  ],
])('warns of %s', async (_, image, env, chart, warning) => {
  expect(await warningsAbout(image, env, chart)).toEqual([expect.stringMatching(warning)])
})

test.each([
  ['WordPress with the override', 'bitnami/wordpress', [WORDPRESS, override('yes')], undefined],
  [
    'Nextcloud with both variables',
    'nextcloud:31',
    [NEXTCLOUD, NC_USER, fromSecret('NC_dbpassword', 'password')],
    undefined,
  ],
  [
    "another publisher's WordPress",
    'wordpress:6',
    [fromSecret('WORDPRESS_DB_PASSWORD', 'password')],
    'wordpress-0.14.0',
  ],
  [
    'Nextcloud whose Login is for Redis',
    'nextcloud',
    [fromSecret('POSTGRES_PASSWORD', 'password', 'other'), fromSecret('REDIS_HOST_PASSWORD', 'password')],
    undefined,
  ],
])('does not warn of %s', async (_, image, env, chart) => {
  expect(await warningsAbout(image, env, chart)).toEqual([])
})

describe('WordPress with settings in another object', () => {
  const { name } = override('')
  const settings = (data: object, namespace = 'blog') => ({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: 'settings', namespace },
    data,
  })
  const [enabled, disabled] = [settings({ [name]: 'yes' }), settings({ [name]: 'no' })]
  const whole = { envFrom: [{ configMapRef: { name: 'settings' } }] }
  const oneKey = {
    env: [WORDPRESS, { name, valueFrom: { configMapKeyRef: { name: 'settings', key: name } } }],
  }

  /** Each object is a file of its own. */
  async function checkWith(container: object, others: readonly object[]): Promise<string> {
    const pod = {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'web', namespace: 'blog' },
      spec: { containers: [{ image: 'bitnami/wordpress', env: [WORDPRESS], ...container }] },
    }
    const { code, stdout, stderr } = await check([LOGIN, pod, ...others].map((each) => JSON.stringify(each)))
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
    return stdout
  }

  test.each([
    ['envFrom', whole, [enabled]],
    ['configMapKeyRef', oneKey, [enabled]],
    ['a key of a ConfigMap that is not in the input', oneKey, []],
    [
      'envFrom with a prefix',
      { envFrom: [{ prefix: 'WORDPRESS_', configMapRef: { name: 'settings' } }] },
      [settings({ OVERRIDE_DATABASE_SETTINGS: 'yes' })],
    ],
    [
      'a Secret',
      { envFrom: [{ secretRef: { name: 'settings' } }] },
      [{ ...settings({ [name]: btoa('yes') }), kind: 'Secret' }],
    ],
    ['an earlier variable', { env: [WORDPRESS, { name: 'ON', value: 'yes' }, override('$(ON)')] }, []],
  ])('accepts the override from %s', async (_, container, others) => {
    expect(await checkWith(container, others)).not.toContain(name)
  })

  test.each([
    ['envFrom disables the override', whole, [disabled]],
    ['configMapKeyRef disables the override', oneKey, [disabled]],
    ['the ConfigMap is in another namespace', whole, [settings({ [name]: 'yes' }, 'other')]],
    ['env takes precedence over envFrom', { ...whole, env: [WORDPRESS, override('no')] }, [enabled]],
  ])('warns if %s', async (_, container, others) => {
    expect(await checkWith(container, others)).toContain(name)
  })

  test('names the ConfigMap of envFrom only if it is not in the input', async () => {
    expect(await checkWith(whole, [])).toContain('ConfigMap "settings"')
    expect(await checkWith(whole, [disabled])).not.toContain('ConfigMap "settings"')
  })
})
