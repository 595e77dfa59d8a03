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

/** Every part of a suite starts these. */
const COMMON = [IMAGES.mintonce, IMAGES.plainPostgres18]

/** The images that a job of `.ci/run full` needs. One name stands for all tags of an image. */
const IMAGES_OF_JOB: Readonly<Record<string, readonly string[]>> = {
  'node-install': [...COMMON, IMAGES.node, IMAGES.released, IMAGES.cloudNativePg],
  'node-accounts': [
    ...COMMON,
    IMAGES.node,
    IMAGES.cloudNativePg,
    IMAGES.mariadbOperator,
    IMAGES.traefik,
    IMAGES.clickhouse,
    IMAGES.valkey,
  ],
  'node-logins': [...COMMON, IMAGES.node, IMAGES.cloudNativePg, IMAGES.mariadbOperator, IMAGES.pgbouncer],
  'node-operator': [...COMMON, IMAGES.haproxy],
  'node-applications': [...COMMON, IMAGES.node, IMAGES.cloudNativePg, IMAGES.wordpress, IMAGES.django],
  'node-import': [...COMMON, IMAGES.node, IMAGES.helmController, IMAGES.wordpress, IMAGES.django],
  'release-tools': [IMAGES.node, IMAGES.smallest],
  platform: [
    ...COMMON,
    IMAGES.node,
    IMAGES.cloudNativePg,
    IMAGES.mariadbOperator,
    IMAGES.helmController,
    IMAGES.clickhouse,
    IMAGES.smallest,
    ...KNATIVE_PARTS.map(IMAGES.knative),
  ],
}

/** All that the usual run starts on the node: the quick start, and an upgrade. */
const USUAL_IMAGES: readonly string[] = [...COMMON, IMAGES.released]

/** Loading images is most of the node's start. `asked` is a job or a list of images, and otherwise all are wanted. */
function isWanted(names: Archive['names'], asked: string | undefined): boolean {
  if (names.includes(IMAGES.pause)) return true
  const ofFullRun = asked === undefined ? names : (IMAGES_OF_JOB[asked] ?? asked.split(' '))
  return (IS_USUAL_RUN ? USUAL_IMAGES : ofFullRun).some((image) => names.includes(image))
}

/** Fetches and builds everything that runs on the test node, which cannot download anything. Returns its images. */
export async function prepareNode(images = process.env.TEST_NODE_IMAGES): Promise<readonly Archive[]> {
  const hasPrograms = PROGRAMS.split(' ').every(installed) && existsSync('/usr/lib/cni/bridge')
  if (!hasPrograms) await fromDebian(PACKAGES.split(' '))
  await controlPlanePrograms()
  for (const name of ['kube-scheduler', 'kubelet', 'kube-proxy', 'coredns', 'helm'] as const)
    await program(name)
  await ownBuild()
  if (!IS_USUAL_RUN) await prepareForFullRun()
  return buildImages((names) => isWanted(names, images))
}

async function prepareForFullRun(): Promise<void> {
  await program('vault')
  await downloadManifests()
  await watchClients()
  await unpackedFromDebian('mariadb-client')
}
