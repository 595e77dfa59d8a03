/** Runs the release's script on the Dockerfile's own stages. The base images hold only an ELF header, so nothing is emulated. */
import { mkdtempDisposable, readFile, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { CONTAINED } from '../support/node/images.ts'
import { command } from '../support/processes/command.ts'
import { ROOT } from '../support/root.ts'

/** The first 20 bytes of a program. */
const elfHeader = (machine: number) =>
  Buffer.from([0x7f, ...Buffer.from('ELF'), ...Array(14).fill(0), machine, 0])
const AMD64 = elfHeader(62)
const ARM64 = elfHeader(183)

const SCRIPT = `mount -t tmpfs tmpfs /mnt
  export TMPDIR=/mnt CONTAINERS_STORAGE_CONF=/mnt/storage.conf PATH=$PWD:$PATH
  printf '[storage]\ndriver="overlay"\ngraphroot="/mnt/storage"\nrunroot="/mnt/run"' > /mnt/storage.conf
  buildah manifest create bases
  for arch in amd64 arm64; do
    printf 'FROM scratch\nCOPY %s /runtime/usr/local/bin/node' $arch > Base
    buildah build --file Base --platform linux/$arch --manifest bases .
  done
  buildah manifest push --all bases oci:/mnt/bases
  "$0" /mnt/out --build-arg NODE=oci:/mnt/bases`

async function release(bases: Readonly<Record<'amd64' | 'arm64', Buffer>>) {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'mintonce-architectures.'))
  const stages = (await readFile(join(ROOT, 'Dockerfile'), 'utf8')).match(
    /^(ARG|FROM|COPY --from=runtime) .*/gm,
  )
  // buildah skips a stage that nothing uses.
  const Dockerfile = [...(stages ?? []), 'COPY --from=build /runtime /built'].join('\n')
  for (const [name, content] of Object.entries({ ...bases, Dockerfile }))
    await writeFile(join(folder.path, name), content)
  // release.test.ts checks the SBOM.
  await symlink('/bin/true', join(folder.path, 'syft'))
  const args = [...CONTAINED, '--net', 'bash', '-ec', SCRIPT, join(ROOT, 'dev/release/image.sh')]
  return await command('setpriv', args, { cwd: folder.path })
}

test('each image gets the Node of its architecture', async () => {
  const { code, stderr } = await release({ amd64: AMD64, arm64: ARM64 })
  expect(code, stderr).toBe(0)
})

test.each([
  ['amd64', AMD64],
  ['neither amd64 nor arm64', Buffer.alloc(0)],
])('an arm64 image with a Node for %s is rejected', async (found, arm64) => {
  const stderr = expect.stringContaining(`the arm64 image holds a Node for ${found}:`)
  expect(await release({ amd64: AMD64, arm64 })).toMatchObject({ code: 1, stderr })
})
