import { expect, onTestFinished, test } from 'vitest'
import { codeOf } from '../../support/pages/code.ts'
import { answersTo, pasteable } from '../../support/processes/cli.ts'
import { startProgram } from '../../support/processes/program.ts'
import { ROOT } from '../../support/root.ts'

const withoutVersions = (text: string) => text.replace(/ \d+ \(now \d+\)/g, '')

test('npm start serves a definition from a file: list, mint, conflict and revoke', async () => {
  const { found, output, stop } = await startProgram(['sh', '-c', `exec ${codeOf('#definitions-start')}`], {
    cwd: ROOT,
    env: { PORT: '0' },
    ready: /served on (\S+)\. .*\/revoke\n/s,
  })
  onTestFinished(async () => void (await stop('SIGTERM')))
  expect(output()).toMatch(/^tenant-demo +broker-jobs.consumer, broker-jobs.producer$/m)
  expect(output()).not.toMatch(/mintonce: (warning|ignored)/)

  const script = codeOf('#definitions-calls').replace('http://127.0.0.1:8080', found[1] ?? '')
  const [list, minted, conflict, revoked] = await answersTo(script)
  expect(list.items).toMatchObject(
    ['consumer', 'producer'].map((user) => ({
      spec: { user },
      status: { password: { origin: 'NotIssued' } },
    })),
  )
  expect(minted.status).toMatchObject({ username: 'producer', password: expect.stringMatching(/^\w{32}$/) })
  expect(conflict).toMatchObject({ code: 409, reason: 'Conflict' })
  expect(revoked).toMatchObject({ kind: 'CredentialRequest', status: { username: 'producer' } })

  await expect.poll(() => output().match(/\w+(?=: wrote Secret)/g)).toEqual(['Mint', 'Revoke'])
  expect(withoutVersions(output())).toContain(withoutVersions(codeOf('#definitions-write')))
  expect(output()).toContain(`required resourceVersion ${list.items[1].metadata.resourceVersion} `)
  expect(output()).not.toContain(minted.status.password)

  const [, fromBanner] = await answersTo(pasteable(output()))
  expect(fromBanner.status).toMatchObject({ username: 'consumer', password: expect.any(String) })
})
