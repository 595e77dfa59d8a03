import { expect, onTestFinished, test } from 'vitest'
import { codeOf } from '../../support/pages/code.ts'
import { readText } from '../../support/pages/page.ts'
import { answersTo, serveCommand, serveWorker } from '../../support/processes/cli.ts'
import { command } from '../../support/processes/command.ts'
import { ROOT } from '../../support/root.ts'

test.each([
  ['npm start', serveWorker],
  ['npm run dev', serveCommand],
])("on %s, the README's curl command returns the response that it shows", async (start, serve) => {
  expect(await readText('README.md')).toContain(`run \`${start}\``)
  const { origin, stop } = await serve([])
  onTestFinished(async () => void (await stop('SIGTERM')))

  const sample = JSON.parse(codeOf('#readme-curl-output'))
  const status = {
    ...sample.status,
    password: expect.stringMatching(/^[A-Za-z0-9]{32}$/),
    issuedAt: expect.stringMatching(/^\d{4}-.*Z$/),
    id: expect.stringMatching(/^[0-9a-f]{16}$/),
  }
  const script = codeOf('#readme-curl').replace('http://127.0.0.1:8080', origin)
  expect(await answersTo(script)).toEqual([{ ...sample, status }])
})

test('the first steps of the curl page work after npm start', async () => {
  const { origin, stop } = await serveWorker([])
  onTestFinished(async () => void (await stop('SIGTERM')))
  const onServer = (script: string) => script.replace('http://127.0.0.1:8080', origin)

  const [minted, read, revoked] = await answersTo(onServer(codeOf('#curl-sandbox-calls')))
  expect(minted.status).toMatchObject({ username: 'web', password: expect.stringMatching(/^\w{32}$/) })
  expect(read.status.password).toMatchObject({ origin: 'Minted', id: minted.status.id })
  expect([revoked.kind, revoked.status.password]).toEqual(['CredentialRequest', undefined])
  // The script needs the real curl.
  const ended = await command('sh', ['-ec', onServer(codeOf('#curl-sandbox-script'))], { cwd: ROOT })
  expect(ended).toMatchObject({ code: 0, stdout: expect.stringMatching(/^\w{32}\n$/), stderr: '' })
})
