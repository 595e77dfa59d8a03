import { createHash, timingSafeEqual } from 'node:crypto'
import { type Request as MiniflareRequest, Response as MiniflareResponse } from 'miniflare'
import type { Fetch } from '../src/core/deps.ts'
import { codeOf } from '../src/core/error-code.ts'

/** A function of this process as a binding of Miniflare, which has its own classes for requests and responses. */
export const bindingTo =
  (kube: Fetch) =>
  async (request: MiniflareRequest): Promise<MiniflareResponse> => {
    const bytes = await request.arrayBuffer()
    const { method, url } = request
    const body = bytes.byteLength === 0 ? {} : { body: bytes }
    const response = await kube(new Request(url, { method, headers: [...request.headers], ...body }))
    if (!new URL(url).searchParams.has('watch'))
      return new MiniflareResponse(response.body, { status: response.status, headers: [...response.headers] })
    // Miniflare holds back the headers until the first byte, and a watch may have nothing to say.
    const primed = new TransformStream({ start: (controller) => controller.enqueue(Buffer.from(' ')) })
    return new MiniflareResponse(response.body?.pipeThrough(primed) ?? null, { status: response.status })
  }

/**
 * Lets in who has the secret, and takes it off. Miniflare asks this process over a port on loopback, where every user
 * and every page in a browser of this machine could ask too, and would have the permissions of the kubeconfig.
 */
export const guardedBy = (secret: string, kube: Fetch): Fetch => {
  const expected = digest(`Bearer ${secret}`)
  return async (request) => {
    const given = digest(request.headers.get('Authorization') ?? '')
    if (!timingSafeEqual(given, expected))
      return new Response('missing or invalid KUBE_TOKEN\n', { status: 401 })
    const headers = new Headers(request.headers)
    headers.delete('Authorization')
    return kube(new Request(request, { headers }))
  }
}

const digest = (text: string): Buffer => createHash('sha256').update(text).digest()

/**
 * A worker sees no errors of another process, only answers: what is in front of a server that does not answer says 502
 * (RFC 9110, section 15.6.3). Why it is away is for the one who started this.
 */
export const orBadGateway =
  (kube: Fetch, report: (why: string) => void): Fetch =>
  async (request) => {
    try {
      return await kube(request)
    } catch (error) {
      // The code alone: texts may quote what a plugin has printed.
      report(codeOf(error) ?? 'no answer')
      return new Response(null, { status: 502 })
    }
  }
