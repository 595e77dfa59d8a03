import { describe } from 'vitest'
import { answerTo, check, set } from './cases.ts'
import { type Cluster, object } from './cluster.ts'

function runWordPress(cluster: Cluster, override: string): Cluster {
  const [container] = cluster.find('Deployment', 'orders').spec.template.spec.containers
  set(container, { image: 'bitnami/wordpress', envFrom: [{ configMapRef: { name: 'settings' } }] })
  cluster.add(
    object('v1', 'ConfigMap', 'shop/settings', { data: { WORDPRESS_OVERRIDE_DATABASE_SETTINGS: override } }),
  )
  return cluster
}

describe('WordPress with settings in a ConfigMap', () =>
  check('apiserver', [
    ['accepts an enabled override', (cluster) => runWordPress(cluster, 'yes')],
    [
      'warns about a disabled override',
      (cluster) => runWordPress(cluster, 'no'),
      /^warning logins .*runs WordPress/,
    ],
    [
      'names the ConfigMap if it is unreadable',
      (cluster) => answerTo(runWordPress(cluster, 'yes'), /configmaps\/settings$/, 403),
      /^warning logins .*runs WordPress.*ConfigMap "settings"/,
    ],
  ]))
