/** Which words of a configuration count as the name of a Secret or a ConfigMap. */
import { expect, test } from 'vitest'
import { findNamedObjects } from '../../../../cli/import/evidence/named-objects.ts'

const WHOLE = [{ name: 'db' }]
const KEY = [{ name: 'db', key: 'password' }]

test.each([
  ['launcher:\n  postgres_password_secret: "db"\n  image: runner', WHOLE],
  ['env:\n- name: A\n  valueFrom:\n    secretKeyRef:\n      key: password\n      name: db\n- name: B', KEY],
  ['envFrom:\n  - secretRef:\n      name: db\n  - configMapRef:\n      name: settings', WHOLE],
  ['passwordSecret: # required\r\n\r\n  name: db\r\n  key: password\r\nname: shop', KEY],
  ['volumes: [{name: files, secret: {secretName: db}}]', WHOLE],
  ['{"secretKeyRef": {"name": "db", "key": "password"}, "name": "shop"}', KEY],
  [JSON.stringify({ pod: JSON.stringify({ secretKeyRef: { name: 'db', key: 'password' } }) }), KEY],
  ['env_secrets:\n- db\n- api\nimage: runner', [{ name: 'db' }, { name: 'api' }]],
  ['{"env_secrets": ["db", "api"]}', [{ name: 'db' }, { name: 'api' }]],
  ['[kubernetes]\nenv_from_secret_ref = db,api', [{ name: 'db' }, { name: 'api' }]],
  ['run --database-secret db --verbose', WHOLE],
])('finds the Secret in %j', (text, expected) => {
  expect(findNamedObjects('Secret', text)).toEqual(expected)
})

test.each([
  'host: db\ndatabase:\n  name: db',
  'url = db+postgresql://db/shop',
  'image: runner\n# secretName: db',
  'echo the secret db is missing',
  'secret_namespace: db\nsecretKey: db',
  'secret: /run/secrets/db',
  'secret:\nname: db',
  'secrets:\n  backend: db',
])('finds no Secret in %j', (text) => {
  expect(findNamedObjects('Secret', text)).toEqual([])
})

test("a variable's name tells what its value is", () => {
  expect(findNamedObjects('Secret', 'db', 'PG_PASSWORD_SECRET')).toEqual(WHOLE)
  expect(findNamedObjects('Secret', 'db', 'PG_HOST')).toEqual([])
})

test('finds the ConfigMap in the flags of a controller', () => {
  expect(findNamedObjects('ConfigMap', 'controller --configmap db --secret api')).toEqual(WHOLE)
})
