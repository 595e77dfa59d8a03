/** `mintonce rotate`: connects `cli/rotate` to a cluster. */

import { randomUUID } from 'node:crypto'
import { createClient } from '../../src/client/client.ts'
import type { Fetch } from '../../src/core/deps.ts'
import { toTimestamp } from '../../src/core/text.ts'
import { sleep } from '../../src/core/time-limit.ts'
import { KUBE_ORIGIN } from '../../src/k8s/send.ts'
import type { RotateCommand } from '../flags/rotate.ts'
import { ServerError } from '../kubectl/server/error.ts'
import { createLoginApi } from '../rotate/login-api.ts'
import { rotate } from '../rotate/rotate.ts'
import type { RotateServices } from '../rotate/services.ts'
import { openCluster } from '../shared/cluster/connect.ts'
import { openMintService, readServer } from './mint-service.ts'
import { print, printError } from './process.ts'

/** Requests the rotation of a Login, and returns the exit code. */
export async function runRotate(command: RotateCommand): Promise<number> {
  const server = readServer(command.server, { isRequired: command.isLeaked })
  const access = await openCluster(command.cluster)
  const fetch: Fetch = (request) => access.fetch(request)
  const mintService = await openMintService(server, { ...command.cluster, fetch }).catch((error: unknown) => {
    throw error instanceof ServerError ? new Error(`${error.message}. Nothing was revoked or rotated`) : error
  })
  const services: RotateServices = {
    print,
    printError,
    logins: createLoginApi(fetch),
    mintonce: createClient({ baseUrl: KUBE_ORIGIN, fetch: mintService.fetch, group: mintService.group }),
    serverCheck: mintService.serverCheck,
    explainMissingApi: mintService.advise,
    // The value must differ from every earlier request. A time or a counter alone could repeat one.
    newRequest: () => `${toTimestamp(Date.now())}-${randomUUID().slice(0, 8)}`,
    now: () => performance.now(),
    sleep,
  }
  const login = { namespace: command.namespace ?? access.namespace, name: command.name }
  return rotate(services, login, command).finally(mintService.close)
}
