import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { curlOf } from '../../../../cli/demo/transcript.ts'

const run = promisify(execFile)

/** What a POSIX shell hands to `curl`, word by word. */
async function wordsOf(command: string): Promise<readonly string[]> {
  const { stdout } = await run('sh', ['-c', `curl() { printf '%s\\0' "$@"; }\n${command}`])
  return stdout.split('\0').slice(0, -1)
}

test('a shell parses the printed command back into exactly what was sent', async () => {
  const body = JSON.stringify({ text: `it's "$HOME" \`id\` \\ ! * é` })
  const url = 'http://127.0.0.1:8080/x?labelSelector=a%20in%20(b)&limit=1'
  const request = new Request(url, { method: 'POST', headers: { 'X-Test': "it's; $(id)" }, body })
  request.headers.set('Content-Length', '80')
  request.headers.set('Content-Type', 'application/json')
  expect(await wordsOf(await curlOf(request))).toEqual([
    '-H',
    'Content-Type: application/json',
    '-H',
    "X-Test: it's; $(id)",
    '-d',
    body,
    url,
  ])
})
