import { spawn } from 'node:child_process'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { createServer, type Server } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import { answerOf } from '../../contract/tenant.ts'
import {
  AUDIENCE,
  type CiPlace,
  exampleOf,
  ISSUERS,
  SYSTEMS,
  type SystemName,
  startCiPlace,
} from '../../support/pages/ci-place.ts'
import { readPage, readText } from '../../support/pages/page.ts'
import { type Ended, ended } from '../../support/processes/cli.ts'
import { ciSystems } from '../../support/samples/ci-claims.ts'

const page = await readPage('examples/ci/README.md')
const CREDENTIALS = '/apis/credentials.cozystack.io/v1alpha1/namespaces/db/credentials'
const TEAM = `${CREDENTIALS}/orders.analysts`

let place: CiPlace
beforeAll(async () => {
  place = await startCiPlace()
})
afterAll(() => place?.stop())

const call = async (token: string, path: string, method = 'POST') => {
  const answer = await place.backend.call(path, { method, headers: { Authorization: `Bearer ${token}` } })
  return answerOf(answer)
}

describe.each(SYSTEMS)('%s', (system) => {
  test("the page's job mints, and the record names it", async () => {
    const { status, body } = await call(await place.sign(system), `${TEAM}/mint`)
    expect(status).toBe(201)
    expect(await place.accepts(body.status.password)).toBe(true)
    const seen = await call(await place.sign(system), TEAM, 'GET')
    const [binding] = await exampleOf(system, 'rbac')
    expect(seen.body.status.password.by).toBe(binding.subjects[0].name)
  })

  test.each([...ciSystems[system].others])('%s is denied', async (_who, claims, code) => {
    const before = await place.stored()
    const { status, body } = await call(await place.sign(system, claims), `${TEAM}/mint`)
    expect(status).toBe(code)
    expect(body.kind).toBe('Status')
    expect(await place.stored()).toEqual(before)
  })

  test('the log names the rejected claim, but never its value', async () => {
    const [{ jwt }] = await exampleOf(system, 'authentication')
    const [, rule] = jwt[0].claimValidationRules
    await call(await place.sign(system, { [rule.claim]: 'value-of-another' }), `${TEAM}/mint`)
    const logged = place.backend.logged()
    expect(logged).toContain(`the claim ${rule.claim} does not have the required value`)
    expect(logged).not.toContain('value-of-another')
  })
})

describe('the documented limitations', () => {
  test.each([
    ['a pull request of a fork', 'without the prefix its `build_branch` is that of the fork', {}],
    ['a tag `main`', 'it is its own `build_branch`', { build_tag: 'main' }],
  ])('Buildkite: %s can mint: %s', async (_who, _why, claims) => {
    expect((await call(await place.sign('buildkite', claims), `${TEAM}/mint`)).status).toBe(201)
  })

  const elsewhere = 'mallory/tools/.github/workflows/any.yml@refs/heads/main'
  test('GitHub: any reusable workflow that a job on main calls may mint', async () => {
    const token = await place.sign('github', { job_workflow_ref: elsewhere })
    expect((await call(token, `${TEAM}/mint`)).status).toBe(201)
  })

  test("GitHub: the page's extra rule allows only one workflow file", async () => {
    const [, rule = ''] = /`(\{claim: workflow_ref,[^`]*)`/.exec(page.text) ?? []
    const [github] = ISSUERS
    const claimValidationRules = [...github.claimValidationRules, parse(rule)]
    const other = await startCiPlace([{ ...github, claimValidationRules }])
    onTestFinished(() => other.stop())
    const codeOf = async (claims: object) => {
      const headers = { Authorization: `Bearer ${await other.sign('github', { ...claims })}` }
      return (await other.backend.call(`${TEAM}/mint`, { method: 'POST', headers })).status
    }
    expect(await codeOf({ job_workflow_ref: undefined })).toBe(201)
    expect(await codeOf({ workflow_ref: elsewhere })).toBe(401)
  })
})

/** These jobs never reach psql. test/control-plane/ci-jobs.test.ts has the ones that do. */
describe('jobs that get no password', () => {
  let folder: string
  let github: Server
  let token: string
  /** Stands in for the API server that the jobs name. */
  let origin: string
  const file = (name: string) => join(folder, name)

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'mintonce-ci.'))
    await mkdir(file('bin'))
    await mkdir(file('tmp'))
    await writeFile(file('bin/buildkite-agent'), '#!/bin/sh\nprintf %s "$MINTONCE_TOKEN"\n', { mode: 0o755 })
    await writeFile(file('mintonce.sh'), await readText('examples/curl/mintonce.sh'))
    await writeFile(file('kubernetes-ca.crt'), '')
    // https://docs.github.com/en/actions/reference/security/oidc, "Methods for requesting the OIDC token".
    github = createServer((request, response) => {
      const { pathname, searchParams } = new URL(request.url ?? '', 'http://github.test')
      const asked = [pathname, searchParams.get('api-version'), searchParams.get('audience')]
      const isOurs = request.headers.authorization === 'Bearer request-token'
      const isRight = isOurs && asked.join() === `/idtoken,2.0,${AUDIENCE}`
      response.writeHead(isRight ? 200 : 400).end(JSON.stringify({ value: token }))
    })
    await new Promise<void>((resolve) => {
      github.listen(0, '127.0.0.1', resolve)
    })
  })
  afterAll(async () => {
    github?.close()
    await rm(folder, { recursive: true, force: true })
  })
  beforeEach(() => {
    origin = place.origin
  })

  /** What a runner hands to its shell. */
  async function scriptOf(system: SystemName): Promise<string> {
    const [job] = await exampleOf(system, 'job')
    if (system === 'github') return job.jobs.report.steps[1].run
    if (system === 'gitlab') return job.report.script.join('\n')
    // https://buildkite.com/docs/agent/cli/reference/pipeline: the upload fills variables in, and leaves one `$` of two.
    return job.steps[0].command.replaceAll(/(?<!\$)\$(?!\$)/g, 'FILLED-IN').replaceAll('$$', '$')
  }

  async function run(system: SystemName, claims: object = {}): Promise<Ended> {
    token = await place.sign(system, { ...claims })
    const port = Object(github.address()).port
    const env = {
      PATH: `${file('bin')}:${process.env.PATH}`,
      HOME: folder,
      TMPDIR: file('tmp'),
      MINTONCE_TOKEN: token,
      ACTIONS_ID_TOKEN_REQUEST_URL: `http://127.0.0.1:${port}/idtoken?api-version=2.0`,
      ACTIONS_ID_TOKEN_REQUEST_TOKEN: 'request-token',
    }
    // With a trace, as CI_DEBUG_TRACE has it: https://docs.gitlab.com/ci/variables/variables_troubleshooting/
    const shell = system === 'buildkite' ? ['-xe'] : ['-xeo', 'pipefail']
    const script = (await scriptOf(system))
      .replace('https://kubernetes.example.org', origin)
      .replace('orders.example.org', '127.0.0.1:1')
    return ended(spawn('bash', [...shell, '-c', script], { cwd: folder, env }))
  }

  /** What has the code of a success, or no error for curl, and no password. */
  const EMPTY: readonly (readonly [code: number, body: string])[] = [
    [308, ''],
    [302, ''],
    [201, ''],
    [200, '<html>'],
    [201, '{}'],
    [201, '{"status":{"password":null}}'],
  ]
  test.each(SYSTEMS)(
    '%s: a response without a password fails the job, and the command is not run',
    async (system) => {
      let now: (typeof EMPTY)[number] = [500, '']
      const server = createServer((_request, response) => {
        response.writeHead(now[0], now[0] < 300 ? {} : { Location: 'https://mintonce.test/' }).end(now[1])
      })
      await new Promise<void>((resolve) => {
        server.listen(0, '127.0.0.1', resolve)
      })
      onTestFinished(() => void server.close())
      origin = `http://127.0.0.1:${Object(server.address()).port}`
      for (now of EMPTY) {
        const done = await run(system)
        expect({ failed: done.code !== 0, stdout: done.stdout }, JSON.stringify(now)).toEqual({
          failed: true,
          stdout: '',
        })
        expect(done.stderr).not.toContain('psql')
        expect(done.stderr).not.toContain(token)
      }
    },
  )

  test.each(SYSTEMS)('%s: a denied job fails without running the command', async (system) => {
    const [, claims = {}] = ciSystems[system].others.find(([, , code]) => code === 403) ?? []
    const done = await run(system, claims)
    expect(done.code).not.toBe(0)
    expect(done.stderr).toContain('403 Forbidden: ')
    expect(done.stdout).toBe('')
    expect(done.stderr).not.toContain('psql')
    expect(done.stderr).not.toContain(token)
  })
})
