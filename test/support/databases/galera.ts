/** Two MariaDB nodes in one Galera cluster, with Debian's configuration and its library `galera-4`. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Authority } from '../certificates.ts'
import { eventually } from '../eventually.ts'
import type { Place } from '../processes/place.ts'
import { freePorts } from '../processes/ports.ts'
import { copyFromDebian, mariadbInstallation, prepare, serve } from './mysql.ts'
import { createCa, type DatabaseServer, HOST, type Replica } from './server.ts'

/**
 * Galera runs a script on both sides to copy the data to a node that joins. Debian's need rsync or socat, and open a
 * port. This one copies from folder to folder: the joiner gives its own as its address. TMPDIR is a node's folder.
 */
const COPY_DATA = `#!/bin/sh -e
cd "$TMPDIR/data"
if [ "$2" = joiner ]; then
  mkfifo ../position
  echo "ready $TMPDIR"
  exec cat ../position
fi
joiner=$4
echo 'flush tables'
until grep -qs : tables_flushed; do sleep 0.1; done
position=$(cat tables_flushed)
rm tables_flushed
cp -R ib* aria_log* mysql "$joiner/data"
echo continue
echo "$position" > "$joiner/position"
echo "done $position"
`

/** The first node. `stop` stops both. */
interface Galera extends DatabaseServer {
  /** It accepts writes too, and its certificate has the same CA. */
  readonly second: Pick<Replica, 'port' | 'asAdmin'>
}

export async function startGalera(): Promise<Galera> {
  const installation = await mariadbInstallation({ isPackaged: true })

  /** Without a peer, the node starts a new cluster. */
  async function startNode(place: Place, authority: Authority, peer = '') {
    await writeFile(join(place.folder, 'wsrep_sst_copy'), COPY_DATA, { mode: 0o755 })
    const [groupPort, transferPort] = await freePorts(2)
    const address = `${HOST}:${groupPort}`
    const listen = `gmcast.listen_addr=tcp://${address};ist.recv_addr=${HOST}:${transferPort}`
    const node = await serve(installation, place, authority, [
      ...['--wsrep-on', '--binlog-format=ROW', '--innodb-autoinc-lock-mode=2'],
      `--wsrep-provider=${await copyFromDebian(place, 'galera-4', 'usr/lib/libgalera_smm.so')}`,
      `--wsrep-provider-options=${listen};gcache.size=16M`,
      ...[`--wsrep-node-address=${address}`, `--wsrep-cluster-address=gcomm://${peer}`],
      '--wsrep-sst-method=copy',
    ])
    return { ...node, address }
  }

  return installation.inPlace('galera-first', async (place) => {
    const authority = await createCa(place)
    const first = await startNode(place, authority)
    return installation.inPlace('galera-second', async (other) => {
      const second = await startNode(other, authority, first.address)
      const server = await prepare(installation, place, authority, first)
      const { username } = server.endpoint
      await eventually('the second node has the least login', async () => {
        const grants = await second.asAdmin(
          `SELECT 1 FROM mysql.db WHERE User = '${username}' AND Grant_priv = 'Y'`,
        )
        return grants.length > 0
      })
      const stop = async () => void (await Promise.all([first.stop(), second.stop()]))
      return { ...server, second, stop }
    })
  })
}
