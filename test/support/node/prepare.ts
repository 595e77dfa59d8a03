import { existsSync } from 'node:fs'
import { fromDebian, unpackedFromDebian } from '../tools/debian.ts'
import { ownBuild } from '../tools/own-build.ts'
import { controlPlanePrograms, installed, program } from '../tools/programs.ts'
import { watchClients } from '../tools/watch-clients.ts'
import { type Archive, buildImages } from './images.ts'
import { downloadManifests } from './platform.ts'

const PACKAGES =
  'buildah containerd containernetworking-plugins debootstrap iproute2 netavark nftables postgresql-client procps runc'
const PROGRAMS = 'buildah containerd ctr debootstrap ip nft pgrep psql runc'

/** Fetches and builds everything that runs on the test node, which cannot download anything. Returns its images. */
export async function prepareNode(): Promise<readonly Archive[]> {
  const hasPrograms = PROGRAMS.split(' ').every(installed) && existsSync('/usr/lib/cni/bridge')
  if (!hasPrograms) await fromDebian(PACKAGES.split(' '))
  await controlPlanePrograms()
  for (const name of ['kube-scheduler', 'kubelet', 'kube-proxy', 'coredns', 'helm', 'vault'] as const)
    await program(name)
  await downloadManifests()
  await watchClients()
  await ownBuild()
  await unpackedFromDebian('mariadb-client')
  return buildImages()
}
