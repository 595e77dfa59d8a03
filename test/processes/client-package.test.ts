import { spawn } from 'node:child_process'
import { globSync, readFileSync } from 'node:fs'
import { cp, mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { createContext, runInContext } from 'node:vm'
import { build } from 'esbuild'
import { Miniflare } from 'miniflare'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { bindingTo } from '../../dev/kube-binding.ts'
import { ISOLATED, workerConfig } from '../../dev/worker-config.ts'
import { VERSION } from '../../src/version.ts'
import type { Anything } from '../support/kube.ts'
import { codeOf } from '../support/pages/code.ts'
import {
  answersTo,
  type Ended,
  ended,
  pasteable,
  type Served,
  serveCommand,
} from '../support/processes/cli.ts'
import { ROOT } from '../support/root.ts'
import { BUILD_FILES, SOURCE_FOLDERS } from '../support/tools/build-files.ts'

const CREDENTIAL = '/apis/core.cozystack.io/v1alpha1/namespaces/tenant-acme/credentials/postgres-orders.web'
const PASSWORD = /^[A-Za-z0-9]{32}$/
/** Of the example tenant: her token is its name. */
const TOKEN = 'tenant-admin'
const TSC = join(ROOT, 'node_modules/.bin/tsc')
const PATH = `${dirname(process.execPath)}:${process.env.PATH}`

const WORKER = `import { createClient } from 'mintonce/client'

interface Env {
  /** A service binding to the function. */
  readonly MINTONCE: { fetch(request: Request): Promise<Response> }
  readonly MINTONCE_TOKEN: string
}

export default {
  async fetch(_request: Request, env: Env): Promise<Response> {
    const mintonce = createClient({
      baseUrl: 'https://mintonce.example.org',
      token: env.MINTONCE_TOKEN,
      fetch: (request) => env.MINTONCE.fetch(request),
    })
    const minted = await mintonce.mint({ namespace: 'tenant-acme', name: 'postgres-orders.web' })
    if (!minted.ok) return Response.json(minted.failure, { status: 502 })
    // Use the password here. Respond with the username only.
    return Response.json({ username: minted.value.status.username })
  },
}
`
const BROWSER = `import { createClient } from 'mintonce/client'

/** Shows a new password to the owner of the token. */
export async function show(token: string, into: { textContent: string | null }): Promise<void> {
  const minted = await createClient({ token }).mint({ namespace: 'tenant-acme', name: 'postgres-orders.web' })
  into.textContent = minted.ok ? minted.value.status.password : \`\${minted.failure.reason}: \${minted.failure.retry.advice}\`
}
`

let folder: string
let served: Served
const file = (path: string) => join(folder, path)

/** Commands, in a folder of ours, without a registry. */
async function succeed(script: string, cwd: string, env: Readonly<Record<string, string>> = {}) {
  const offline = { npm_config_offline: 'true', npm_config_update_notifier: 'false' }
  const done = await ended(
    spawn('sh', ['-ec', script], { cwd, env: { PATH, HOME: folder, ...offline, ...env } }),
  )
  expect(done.code, done.stdout + done.stderr).toBe(0)
  return done
}

const EXAMPLE = 'examples/local-development/broker.yaml'

/** A clone after `npm ci` has built and packed the package, and a folder of its own has installed that. */
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'mintonce-package.'))
  await mkdir(file('clone'))
  await mkdir(file('caller'))
  for (const name of [...BUILD_FILES, 'LICENSE', 'README.md', EXAMPLE]) {
    await cp(join(ROOT, name), file(`clone/${name}`))
  }
  for (const name of [...SOURCE_FOLDERS, 'dev', 'node_modules'])
    await symlink(join(ROOT, name), file(`clone/${name}`))
  await cp(join(ROOT, 'deploy/base/rbac'), file('clone/deploy/base/rbac'), { recursive: true })
  const packed = codeOf('#typescript-package')
  expect(packed).toBe('npm ci && npm pack\n')
  await succeed(packed.replace('npm ci && ', ''), file('clone'))
  await cp(file(`clone/mintonce-${VERSION}.tgz`), file(`caller/mintonce-${VERSION}.tgz`))
  await writeFile(file('caller/package.json'), '{"type":"module","private":true}')
  await succeed(codeOf('#typescript-install'), file('caller'))
  for (const [name, code] of Object.entries({
    node: codeOf('#typescript-node'),
    worker: WORKER,
    browser: BROWSER,
  }))
    await writeFile(file(`caller/${name}.ts`), code)
  served = await serveCommand([])
})
afterAll(async () => {
  await served?.stop()
  await rm(folder, { recursive: true, force: true })
})

/** How often the account was minted. */
async function mints(): Promise<number> {
  const headers = { Authorization: `Bearer ${TOKEN}` }
  const answer = await fetch(`${served.origin}${CREDENTIAL}`, { headers })
  if (answer.status === 404) return 0
  const { status }: Anything = await answer.json()
  return status.history.filter(({ operation }: Anything) => operation === 'Mint').length
}

/** One more mint than before has been stored. */
async function expectOneMint(call: () => Promise<unknown>): Promise<void> {
  const before = await mints()
  await call()
  expect(await mints()).toBe(before + 1)
}

describe('installed globally, on a path with spaces,', () => {
  const command = (name: string) => file(`my tools/bin/${name}`)
  beforeAll(async () => {
    await succeed(`npm install --global --prefix '${file('my tools')}' ./*.tgz`, file('caller'))
  })

  test('mintonce runs the demo', async () => {
    expect((await succeed(`'${command('mintonce')}' demo`, folder)).stdout).toContain('All steps passed.')
  })

  test('mintonce dev mints from the example file in the package', async () => {
    const example = file(`my tools/lib/node_modules/mintonce/${EXAMPLE}`)
    const dev = await serveCommand(['-f', example], { entry: command('mintonce') })
    onTestFinished(async () => void (await dev.stop()))
    const [, minted] = await answersTo(pasteable(dev.output()))
    expect(minted.status).toMatchObject({ username: 'consumer', password: expect.any(String) })
  })

  test.each(['mintonce', 'kubectl-mint', 'kubectl-revoke'])(
    '%s reports that Node 20 is too old',
    async (name) => {
      const pretend =
        "Object.defineProperty(process.versions, 'node', { value: '20.1.0' }); delete Map.groupBy"
      const NODE_OPTIONS = `--import=data:text/javascript,${encodeURIComponent(pretend)}`
      expect(await ended(spawn(command(name), ['--version'], { env: { PATH, NODE_OPTIONS } }))).toEqual({
        code: 1,
        stdout: '',
        stderr: `error: ${name} needs Node.js 26 or newer; "node" on the PATH is 20.1.0\n`,
      })
    },
  )
})

test('installed from a git URL, it builds itself and runs the demo', { timeout: 300_000 }, async () => {
  for (const name of [...BUILD_FILES, '.gitignore', ...SOURCE_FOLDERS, 'dev', 'deploy/base/rbac']) {
    await cp(join(ROOT, name), file(`repository/${name}`), { recursive: true })
  }
  // npm would download the build tools. This copy borrows those of the checkout.
  const script = `
    npm pkg delete devDependencies
    npm pkg set scripts.preprepare='rm -rf node_modules && ln -s "${ROOT}/node_modules" .'
    git init -q && git add . && git -c user.name=test -c user.email=test@example.org commit -qm test
    mkdir '../my project' && cd '../my project' && echo {} > package.json
    npm install 'git+file://${file('repository')}'
    node_modules/.bin/mintonce demo`
  expect((await succeed(script, file('repository'))).stdout).toContain('All steps passed.')
})

describe('the installed package', () => {
  const installed = (path = '') => file(`caller/node_modules/mintonce/${path}`)

  test('needs no other package', async () => {
    const there = await readdir(file('caller/node_modules'))
    expect(there.filter((name) => !name.startsWith('.'))).toEqual(['mintonce'])
  })

  test('is one module that imports nothing, and its types', async () => {
    expect((await readdir(installed('dist/client'))).toSorted()).toEqual([
      'api.d.ts',
      'client.d.ts',
      'client.js',
      'failure.d.ts',
    ])
    expect(await readFile(installed('dist/client/client.js'), 'utf8')).not.toMatch(
      /^import |\bprocess\b|\bBuffer\b/m,
    )
  })

  test.each(['mintonce', 'mintonce/dist/client/client.js', 'mintonce/package.json'])(
    'has no other entry point: %s',
    async (name) => {
      const script = `import(${JSON.stringify(name)}).catch(({ code }) => console.log(code))`
      const { stdout } = await succeed(`node --eval '${script}'`, file('caller'))
      expect(stdout).toBe('ERR_PACKAGE_PATH_NOT_EXPORTED\n')
    },
  )
})

describe('the bundled libraries', () => {
  const readAll = (pattern: string) =>
    globSync(file(`caller/node_modules/mintonce/dist/${pattern}`)).map((path) => readFileSync(path, 'utf8'))
  const readNotices = (library: string) => readAll(`third-party/**/${library}/!(package.json)`).join('\n')

  test('each library in the source maps has a license notice', () => {
    const sources: string[] = readAll('**/*.map').flatMap((map) => JSON.parse(map).sources)
    const libraries = new Set(
      sources.flatMap((path) => /.*node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(path)?.[1] ?? []),
    )
    expect([...libraries]).toEqual(expect.arrayContaining(['hono', 'pg', '@kubernetes/client-node']))
    expect([...libraries].filter((name) => !/copyright/i.test(readNotices(name)))).toEqual([])
  })

  test.each([
    ['@noble/hashes', 'is bundled only into the worker', 'Paul Miller'],
    ['pg-types', 'has its license in the README', 'Permission is hereby granted'],
    ['@bufbuild/protobuf', 'has a second license in one source file', 'Copyright 2008 Google Inc.'],
  ])('the notices cover %s, which %s', (library, _, text) => {
    expect(readNotices(library)).toContain(text)
  })

  test('the documented SBOM lists each library with its version', async () => {
    const idOf = ({ name, version }: Anything) => `${name}@${version}`
    const bundled = readAll('third-party/**/package.json').map((text) => idOf(JSON.parse(text)))
    // In production mode, npm omits devDependencies by default.
    const { stdout } = await succeed(codeOf('#releasing-sbom'), ROOT, { NODE_ENV: 'production' })
    expect(bundled).not.toEqual([])
    expect(JSON.parse(stdout).components.map(idOf)).toEqual(expect.arrayContaining(bundled))
  })
})

test('the package declares only devDependencies', async () => {
  const manifest = JSON.parse(await readFile(file('caller/node_modules/mintonce/package.json'), 'utf8'))
  expect(Object.keys(manifest).filter((key) => /dependencies$/i.test(key))).toEqual(['devDependencies'])
})

describe('from CommonJS', () => {
  const SCRIPT = `
    const { createClient } = require('mintonce/client')
    const client = createClient({ baseUrl: process.env.MINTONCE_URL, token: '${TOKEN}' })
    client.mint({ namespace: 'tenant-acme', name: 'postgres-orders.web' }).then(({ ok }) => console.log(ok))
  `
  test('it mints, and has types', async () => {
    await writeFile(file('caller/common.cjs'), SCRIPT)
    await expectOneMint(async () => {
      const { stdout, stderr } = await succeed('node common.cjs', file('caller'), {
        MINTONCE_URL: served.origin,
      })
      expect({ stdout, stderr }).toEqual({ stdout: 'true\n', stderr: '' })
    })
    const typed =
      "import { createClient } from 'mintonce/client'\nexport const client = createClient({ baseUrl: 'https://a.test' })\n"
    await writeFile(file('caller/common.cts'), typed)
    const options =
      '--noEmit --strict --target es2024 --module nodenext --lib es2024,dom --types "" --ignoreConfig'
    await succeed(`${TSC} ${options} common.cts`, file('caller'))
  })
})

describe('its types', () => {
  const WRONG = `
    import { type Answer, type Client, createClient, type Minted, type Retry } from 'mintonce/client'
    const client: Client = createClient({ baseUrl: 'https://mintonce.test' })
    const address = { namespace: 'a', name: 'b.c' }
    const answer: Answer<Minted> = await client.mint(address)
    // @ts-expect-error it may be a failure
    answer.value
    if (answer.ok) answer.value.status.password.length
    else {
      const { retry }: { retry: Retry } = answer.failure
      if (retry.advice === 'after') retry.seconds.toFixed()
      // @ts-expect-error only then
      else retry.seconds
      answer.failure.message.trim()
      if (answer.failure.kind !== 'silence') answer.failure.code.toFixed()
      // @ts-expect-error no HTTP status, and perhaps no code
      else answer.failure.code.trim()
    }
    const dry = await client.mint(address, { dryRun: true })
    // @ts-expect-error a dry run may have none
    if (dry.ok) dry.value.status.password.length
    // @ts-expect-error no such call
    client.apply
    declare const perhaps: { readonly signal: AbortSignal | undefined; readonly token: string | undefined }
    const { signal, token } = perhaps
    createClient({ baseUrl: token, token, group: token, fetch: undefined })
    await client.mint(address, { signal, preconditions: undefined, dryRun: undefined })
    // @ts-expect-error what could not be read guards nothing
    client.mint(address, { preconditions: { uid: token } })
    await client.list('a', { signal, labelSelector: token, limit: undefined, continue: token })
    await client.sync({ namespace: 'a', release: 'b' }, { signal })
    // @ts-expect-error an address has a namespace
    client.get({ name: 'b.c' })
    export {}
  `
  /** The examples in the installed JSDoc, each as a module. They may use a client and an address. */
  async function writeExamples(): Promise<string> {
    const read = (name: string) =>
      readFile(file(`caller/node_modules/mintonce/dist/client/${name}.d.ts`), 'utf8')
    const text = (await Promise.all(['client', 'api', 'failure'].map(read))).join('').replace(/^ *\* ?/gm, '')
    const examples = [...text.matchAll(/```ts\n(.*?)```/gs)].map(([, code]) => `${code}export {}`)
    expect(examples.length).toBeGreaterThan(5)
    expect(examples).toHaveLength(text.split('@example').length - 1)
    const globals = `import type { Address, Client } from 'mintonce/client'
      declare global {
        const mintonce: Client, address: Address, token: string
        function connect(username: string, password: string): Promise<void>
      }`
    await Promise.all(
      [globals, ...examples].map((code, at) => writeFile(file(`caller/example-${at}.ts`), code)),
    )
    return 'example-*.ts'
  }
  // Nothing of the checkout is near: `skipLibCheck` off, so that the declarations themselves are looked at.
  test.each([
    ['nodenext', 'nodenext'],
    ['esnext', 'bundler'],
  ])('accept the examples and reject misuse (%s, %s)', async (module, resolution) => {
    await writeFile(file('caller/wrong.ts'), WRONG)
    const options = `--noEmit --strict --exactOptionalPropertyTypes --target es2024 --module ${module} --moduleResolution ${resolution} --ignoreConfig`
    const node = `--types node --typeRoots ${join(ROOT, 'node_modules/@types')} --lib es2024`
    const web = '--types "" --lib es2024,dom'
    await succeed(`${TSC} ${options} ${node} --skipLibCheck node.ts`, file('caller'))
    await succeed(
      `${TSC} ${options} ${web} worker.ts browser.ts wrong.ts ${await writeExamples()}`,
      file('caller'),
    )
  })
})

describe('in Node', () => {
  /** The page's example, with the sandbox's address and account. */
  async function run(origin = served.origin): Promise<Ended> {
    const code = codeOf('#typescript-node')
      .replace('https://kubernetes.default.svc', origin)
      .replace('credentials.cozystack.io', 'core.cozystack.io')
      .replace("'default', name: 'orders.web'", "'tenant-acme', name: 'postgres-orders.web'")
      .replace('/var/run/secrets/kubernetes.io/serviceaccount/token', file('token'))
    await writeFile(file('caller/sandbox.ts'), code)
    return ended(spawn(process.execPath, ['sandbox.ts'], { cwd: file('caller'), env: { PATH } }))
  }

  test('mints as documented, and prints nothing', async () => {
    await writeFile(file('token'), TOKEN)
    await expectOneMint(async () => expect(await run()).toEqual({ code: 0, stdout: '', stderr: '' }))
  })

  test('reports a rejection without the token', async () => {
    await writeFile(file('token'), 'tenant-viewer')
    const done = await run()
    expect(done).toMatchObject({ code: 1, stdout: '', stderr: expect.stringContaining('Forbidden') })
    expect(done.stderr).not.toContain('tenant-viewer')
  })

  test('reports a lost response as an unknown outcome', async () => {
    await writeFile(file('token'), TOKEN)
    let asked = 0
    const server = createServer((request) => {
      asked += 1
      request.socket.destroy()
    }).listen(0, '127.0.0.1')
    onTestFinished(() => void server.close())
    await new Promise((resolve) => server.once('listening', resolve))
    const { port } = Object(server.address())
    const done = await run(`http://127.0.0.1:${port}`)
    expect(done).toMatchObject({ code: 2, stderr: expect.stringContaining("advice: 'mint-again'") })
    expect(asked).toBe(1)
  })
})

const bundle = async (entry: string, platform: 'browser' | 'neutral', format: 'esm' | 'iife') => {
  const options = { bundle: true, write: false, platform, format, globalName: 'page' } as const
  const { outputFiles } = await build({ entryPoints: [entry], absWorkingDir: file('caller'), ...options })
  return outputFiles[0]?.text ?? ''
}

describe('in workerd, without nodejs_compat', () => {
  async function worker(
    script: string,
    { service, outbound }: { service?: typeof api; outbound?: typeof api },
  ) {
    const config = workerConfig({
      name: 'caller',
      script,
      variables: { MINTONCE_TOKEN: TOKEN },
      services: service ? { MINTONCE: { type: 'fetcher', handler: service } } : {},
    })
    const dev = outbound ? { outboundService: { type: 'fetcher', handler: outbound } as const } : {}
    const workers = new Miniflare({ ...ISOLATED, workers: [{ config, dev }] })
    onTestFinished(() => workers.dispose())
    return (await workers.dispatchFetch('http://caller.test/')).text()
  }
  /** The mint service, as a worker's binding. */
  const api = bindingTo(async (request) => {
    const { pathname, search } = new URL(request.url)
    const body = request.method === 'GET' ? {} : { body: await request.text() }
    const answer = await fetch(`${served.origin}${pathname}${search}`, {
      method: request.method,
      headers: request.headers,
      ...body,
    })
    return new Response(await answer.text(), answer)
  })

  test('mints through a service binding', async () => {
    const script = await bundle('worker.ts', 'neutral', 'esm')
    await expectOneMint(async () => expect(await worker(script, { service: api })).toBe('{"username":"web"}'))
  })

  test('mints with the global fetch, which requires an address', async () => {
    await writeFile(
      file('caller/global.ts'),
      `import { createClient } from 'mintonce/client'
       export default { async fetch(_: Request, { MINTONCE_TOKEN: token }: { MINTONCE_TOKEN: string }) {
         let without = ''
         try { createClient({ token }) } catch (error) { without = String(error) }
         const client = createClient({ baseUrl: 'https://mintonce.test', token })
         const minted = await client.mint({ namespace: 'tenant-acme', name: 'postgres-orders.web' })
         return Response.json([without, minted.ok ? minted.value.status.password : minted.failure])
       } }`,
    )
    const script = await bundle('global.ts', 'neutral', 'esm')
    await expectOneMint(async () => {
      const [without, password] = JSON.parse(await worker(script, { outbound: api }))
      expect(without).toContain('TypeError: baseUrl is missing')
      expect(password).toMatch(PASSWORD)
    })
  })
})

describe('in a browser', () => {
  /** The globals of a page that the client may use, and none of Node's. */
  async function openPage(href: string) {
    const script = await bundle('browser.ts', 'browser', 'iife')
    const asked: string[] = []
    const globals: Record<string, unknown> = {
      location: { href },
      Request,
      Response,
      Headers,
      URL,
      AbortSignal,
    }
    const context = createContext(globals)
    globals.fetch = function (this: unknown, request: Request) {
      // As browsers do: https://webidl.spec.whatwg.org/#dfn-create-operation-function, step 2.1.2.
      if (this !== undefined && this !== runInContext('globalThis', context))
        throw new TypeError('Illegal invocation')
      asked.push(request.url)
      return fetch(request)
    }
    runInContext(`${script};globalThis.page = page`, context)
    const { show } = globals.page as {
      show: (token: string, into: { textContent: string | null }) => Promise<void>
    }
    return { show, asked }
  }

  test('on the origin of the API it mints without an address', async () => {
    const { show, asked } = await openPage(`${served.origin}/console/index.html`)
    const element = { textContent: null }
    await expectOneMint(() => show(TOKEN, element))
    expect(element.textContent).toMatch(PASSWORD)
    expect(asked).toEqual([`${served.origin}${CREDENTIAL}/mint?fieldValidation=Strict`])
  })

  test('other origins get no CORS headers', async () => {
    const { headers } = await fetch(`${served.origin}${CREDENTIAL}`, {
      headers: { Authorization: `Bearer ${TOKEN}`, Origin: 'https://elsewhere.test' },
    })
    expect([...headers.keys()].filter((name) => name.startsWith('access-control-'))).toEqual([])
  })
})
