/** `doctor` gives the TLS warnings of `check`, from the annotations of an account Secret. */
import { describe } from 'vitest'
import { account, answerTo, check, login, PREFIX, set } from './cases.ts'
import { type Cluster, newCa, object } from './cluster.ts'

const ADDRESS = 'postgresql://orders.db.svc/app'

const podOf = (cluster: Cluster) => cluster.find('Deployment', 'orders').spec.template.spec

/** The application reads `uri`, which verifies the server with a private CA, but the Login has no `caFile`. */
function verifyServer(cluster: Cluster): void {
  for (const name of ['orders.web-a.account', 'orders.web-b.account'])
    set(cluster.find('Secret', name).metadata.annotations, {
      [`${PREFIX}address`]: ADDRESS,
      [`${PREFIX}tls-ca`]: atob(newCa()),
    })
  const secretKeyRef = { name: login(cluster).spec.secret.name, key: 'uri' }
  set(podOf(cluster).containers[0], { envFrom: [], env: [{ name: 'URL', valueFrom: { secretKeyRef } }] })
}

const setCaFile = (cluster: Cluster) => set(login(cluster).spec.secret, { caFile: '/etc/database/ca.crt' })

function mountCa(cluster: Cluster): void {
  set(podOf(cluster), { volumes: [{ name: 'ca', secret: { secretName: login(cluster).spec.secret.name } }] })
  set(podOf(cluster).containers[0], { volumeMounts: [{ name: 'ca', mountPath: '/etc/database' }] })
}

function addSettings(cluster: Cluster, kind: 'ConfigMap' | 'Secret', data: object): Cluster {
  const field = kind === 'Secret' ? 'secretRef' : 'configMapRef'
  podOf(cluster).containers[0].envFrom.push({ [field]: { name: 'settings' } })
  cluster.add(object('v1', kind, 'shop/settings', { data }))
  return cluster
}

const NO_CA_FILE =
  /^warning logins .* without the path of the CA, .* => mount the key ca.crt, and set spec.secret.caFile/

describe('an account with a private CA', () =>
  check(
    'apiserver',
    [
      ['warns without caFile', () => {}, NO_CA_FILE],
      [
        'warns until caFile is mounted',
        setCaFile,
        /^warning logins .* does not mount .* => mount the key ca.crt at/,
      ],
      ['accepts a mounted caFile', (cluster) => [setCaFile(cluster), mountCa(cluster)]],
      [
        'warns about a custom key, and shows no part of it',
        (cluster) =>
          set(login(cluster).spec.secret, { data: { uri: 'postgres://{username}:{password}@hunter2/app' } }),
        /^warning logins .* has no TLS option, .* => mount the key ca.crt, /,
      ],
      [
        'accepts TLS options in the address',
        (cluster) =>
          set(account(cluster).metadata.annotations, {
            [`${PREFIX}address`]: `${ADDRESS}?sslrootcert=/ca.crt`,
          }),
      ],
      [
        'warns despite an unrelated ConfigMap',
        (cluster) => addSettings(cluster, 'ConfigMap', { A: 'b' }),
        NO_CA_FILE,
      ],
      [
        'accepts TLS variables in a ConfigMap',
        (cluster) => addSettings(cluster, 'ConfigMap', { PGSSLROOTCERT: '/ca' }),
      ],
      [
        'accepts an unreadable ConfigMap',
        (cluster) => answerTo(addSettings(cluster, 'ConfigMap', {}), /configmaps\/settings$/, 403),
      ],
      [
        'accepts another Secret, whose keys it does not read',
        (cluster) => addSettings(cluster, 'Secret', {}),
      ],
    ],
    verifyServer,
  ))

/** The pods list the key `ca.crt`, and the Login's Secret has these keys in its record. */
const listingCa =
  (...data: readonly string[]) =>
  (cluster: Cluster) => {
    const { name } = login(cluster).spec.secret
    const items = [{ key: 'ca.crt', path: 'ca.crt' }]
    set(podOf(cluster), { volumes: [{ name: 'ca', secret: { secretName: name, items } }] })
    set(podOf(cluster).containers[0], { volumeMounts: [{ name: 'ca', mountPath: '/etc/database' }] })
    const annotations = { [`delivery.${PREFIX}record`]: JSON.stringify({ keys: { data } }) }
    const secret = object('v1', 'Secret', `shop/${name}`)
    cluster.add({ ...secret, metadata: { ...secret.metadata, annotations } })
  }

describe('an account without a CA', () =>
  check('apiserver', [
    ['accepts a former CA that the Secret has kept', listingCa('ca.crt')],
    ['reports a CA that the Secret lacks', listingCa(), /^error logins .* "ca.crt".* => set optional: true/],
  ]))
