import { Miniflare } from 'miniflare'
import { readConfig } from '../src/config/config.ts'
import { bindingTo, guardedBy } from './kube-binding.ts'
import { openKubernetes } from './kubernetes.ts'
import { parseOptions } from './options.ts'
import { run } from './run.ts'
import { sharedSecret } from './shared-secret.ts'
import { workerConfig } from './worker-config.ts'
import { findWranglerRegistry } from './wrangler-registry.ts'

const HELP = `Provides the service binding KUBE for "npx wrangler dev", until interrupted

  npm run dev:kube
      uses the sandbox (the same as --sandbox)
  npm run dev:kube -- [--kubeconfig PATH] [--context NAME]
      uses that cluster, with your own permissions

-f loads manifests as for "npm start". --port sets the port in the commands that it prints.
`

/** Matches `service = "kube"` in wrangler.toml. */
const NAME = 'kube'
const SCRIPT = 'export default { fetch: (request, env) => env.NODE.fetch(request) }'

run(async (started) => {
  const options = parseOptions(process.argv.slice(2))
  if (options.help) return void process.stdout.write(HELP)
  const config = await readConfig({})
  const { fetch, cluster, banner } = await openKubernetes(options, config)
  const { secret, file } = await sharedSecret(process.cwd())
  const worker = workerConfig({
    name: NAME,
    script: SCRIPT,
    services: { NODE: { type: 'fetcher', handler: bindingTo(guardedBy(secret, fetch)) } },
  })
  const miniflare = new Miniflare({
    workers: [{ config: worker }],
    cf: false,
    unsafeDevRegistryPath: findWranglerRegistry(),
  })
  started(miniflare)
  await miniflare.ready
  const { port = config.port } = options
  const what = cluster === undefined ? 'the sandbox' : `context ${cluster.context} (${cluster.server})`
  process.stdout.write(
    `The service "${NAME}" is ${what}. It needs the KUBE_TOKEN in ${file}. Run Wrangler in another terminal, or restart it if it is already running:\n\nnpx wrangler dev --port ${port}\n\n`,
  )
  process.stdout.write(banner({ ...config, origin: `http://127.0.0.1:${port}`, hasWebUi: false }))
})
