import { mkdir, readdir, readFile, rm, stat, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { run } from '../../../../cli/kubectl/run.ts'
import type { Anything } from '../../../support/kube.ts'
import { temporaryFolder } from '../../../support/network/loopback.ts'
import { fakeKubectl, statusOf } from './fake-kubectl.ts'

const minted = () =>
  Response.json({
    apiVersion: 'credentials.cozystack.io/v1alpha1',
    kind: 'CredentialRequest',
    status: { username: 'web', password: 'hunter2', issuedAt: 'now' },
  })

async function mint(args: readonly string[], respond: Parameters<typeof fakeKubectl>[0] = minted) {
  const { open, requests } = fakeKubectl(respond, 'a')
  let output = ''
  const say = (text: string) => {
    output += text
  }
  const code = await run('mint', ['web', ...args], {
    env: {},
    open,
    print: async (text) => say(text),
    say,
    findStdoutProblem: () => 'standard output is /dev/null',
    isTerminal: false,
    whenInterrupted: () => () => undefined,
  })
  expect(output).not.toContain('hunter2')
  return {
    code,
    output,
    mints: requests.filter(({ url }) => url.endsWith('/mint?fieldValidation=Strict')).length,
  }
}

describe('--to-file', () => {
  test('replaces the file with a private one, but only after a real mint', async () => {
    const folder = await temporaryFolder()
    const file = join(folder, 'login')
    await writeFile(file, 'old', { mode: 0o644 })
    expect((await mint(['--to-file', file], () => statusOf(403, 'Forbidden', 'no'))).code).toBe(3)
    expect((await mint(['--to-file', file, '-o', 'env', '--dry-run=server'])).output).toContain('dry run')
    expect(await readFile(file, 'utf8')).toBe('old')
    expect((await mint(['--to-file', file])).code).toBe(0)
    expect([await readFile(file, 'utf8'), (await stat(file)).mode & 0o777, await readdir(folder)]).toEqual([
      'hunter2\n',
      0o600,
      ['login'],
    ])
  })

  test.each([
    ['.', 'a folder'],
    ['new/', 'a folder'],
    ['link', 'a symbolic link'],
    ['missing/login', 'ENOENT'],
    ['/dev/null', 'not a regular file'],
  ])('mints nothing for %s', async (path, says) => {
    const folder = await temporaryFolder()
    await symlink('elsewhere', join(folder, 'link'))
    expect(await mint(['--to-file', path.startsWith('/') ? path : `${folder}/${path}`])).toEqual({
      code: 2,
      mints: 0,
      output: expect.stringContaining(says),
    })
  })

  test('reports that the password is lost if the write fails after the mint', async () => {
    const folder = join(await temporaryFolder(), 'gone')
    await mkdir(folder)
    const respond = () => rm(folder, { recursive: true }).then(minted)
    expect(await mint(['--to-file', join(folder, 'login')], respond)).toMatchObject({
      code: 6,
      output: expect.stringContaining('the password is lost'),
    })
  })
})

describe('--to-secret', () => {
  /** Each read finds a newer Secret. The real writes get these refusals, and then succeed. */
  function cluster(...refusals: number[]) {
    const written: Anything[] = []
    let version = 0
    const respond = async (request: Request) => {
      if (request.url.endsWith('/mint?fieldValidation=Strict')) return minted()
      if (request.method === 'GET')
        return Response.json({ kind: 'Secret', metadata: { resourceVersion: `${++version}` } })
      const secret = await request.json()
      if (request.url.endsWith('dryRun=All')) return Response.json(secret)
      written.push(secret)
      const code = refusals.shift()
      return code ? statusOf(code, 'No', 'hunter2 is too weak') : Response.json(secret)
    }
    return { respond, written }
  }

  test('reads again after a conflict or an outage, and does not mint again', async () => {
    const { respond, written } = cluster(409, 503)
    expect(await mint(['--to-secret=login'], respond)).toMatchObject({ code: 0, mints: 1 })
    expect(written.at(-1)).toMatchObject({
      metadata: { resourceVersion: '4' },
      data: { password: btoa('hunter2') },
    })
  })

  test("leaves an operator's Secret alone", async () => {
    const ownerReferences = [{ kind: 'Cluster', name: 'orders', controller: true }]
    const respond = async () => Response.json({ kind: 'Secret', metadata: { ownerReferences } })
    expect(await mint(['--to-secret=orders-app'], respond)).toMatchObject({
      code: 5,
      mints: 0,
      output: expect.stringContaining('the Secret of Cluster orders'),
    })
  })

  test('does not quote a rejection that occurs after minting', async () => {
    expect(await mint(['--to-secret=login'], cluster(400).respond)).toMatchObject({
      code: 6,
      output: expect.stringContaining('(HTTP_400): the password is lost'),
    })
  })
})
