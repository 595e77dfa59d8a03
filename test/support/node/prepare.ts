import { existsSync } from 'node:fs'
import { IS_USUAL_RUN } from '../../sizes.ts'
import { fromDebian, unpackedFromDebian } from '../tools/debian.ts'
import { ownBuild } from '../tools/own-build.ts'
import { installed } from '../tools/path.ts'
import { controlPlanePrograms, program } from '../tools/programs.ts'
import { watchClients } from '../tools/watch-clients.ts'
import { type Archive, buildImages, IMAGES, KNATIVE_PARTS } from './images.ts'
import { downloadManifests } from './platform.ts'

const PACKAGES =
  'buildah containerd containernetworking-plugins debootstrap iproute2 netavark nftables postgresql-client procps runc'
const PROGRAMS = 'buildah containerd ctr debootstrap ip nft pgrep psql runc'

/** All that the usual run starts on the node: the README's quick start, and an upgrade. */
const USUAL_IMAGES = [IMAGES.mintonce, IMAGES.released, IMAGES.plainPostgres18]

/** The images that a suite never starts, and neither do the rows of the benchmark that CI runs after it. */
const UNUSED_BY: Readonly<Record<string, readonly string[]>> = {
  'plain-node': KNATIVE_PARTS.map(IMAGES.knative),
  'platform-node': [
    IMAGES.pgbouncer,
    IMAGES.traefik,
    IMAGES.haproxy,
    IMAGES.valkey,
    IMAGES.wordpress,
    IMAGES.django,
    IMAGES.released,
  ],
}

/** `TEST_NODE_IMAGES` may list the images to load, or name a suite. Loading all of them is most of the node's start. */
function isWanted(names: Archive['names']): boolean {
  const isAmong = (images: readonly string[]) => names.some((name) => images.includes(name))
  const asked = process.env.TEST_NODE_IMAGES
  if (isAmong([IMAGES.pause])) return true
  if (IS_USUAL_RUN) return isAmong(USUAL_IMAGES)
  if (asked === undefined) return true
  const unused = UNUSED_BY[asked]
  return unused ? !isAmong(unused) : isAmong(asked.split(' '))
}

/** Fetches and builds everything that runs on the test node, which cannot download anything. Returns its images. */
export async function prepareNode(): Promise<readonly Archive[]> {
  const hasPrograms = PROGRAMS.split(' ').every(installed) && existsSync('/usr/lib/cni/bridge')
  if (!hasPrograms) await fromDebian(PACKAGES.split(' '))
  await controlPlanePrograms()
  for (const name of ['kube-scheduler', 'kubelet', 'kube-proxy', 'coredns', 'helm'] as const)
    await program(name)
  await ownBuild()
  if (!IS_USUAL_RUN) await prepareForFullRun()
  return buildImages(isWanted)
}

async function prepareForFullRun(): Promise<void> {
  await program('vault')
  await downloadManifests()
  await watchClients()
  await unpackedFromDebian('mariadb-client')
}
