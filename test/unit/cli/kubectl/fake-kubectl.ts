import { toExchange } from '../../../../src/client/exchange.ts'

export const statusOf = (code: number, reason: string, message: string): Response =>
  Response.json(
    { kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Failure', message, reason, code },
    { status: code },
  )

/** Stands in for `openKubectl`, and records its flags and requests. */
export function fakeKubectl(respond: (request: Request) => Response | Promise<Response>, namespace: string) {
  const requests: Request[] = []
  const opened: unknown[] = []
  const fetch = async (request: Request) => {
    requests.push(request)
    return respond(request)
  }
  const open = async (flags: readonly string[]) => {
    opened.push(flags)
    return { namespace, isUnattended: true, exchange: toExchange(fetch) }
  }
  return { open, opened, requests }
}
