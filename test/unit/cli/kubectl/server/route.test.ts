import { describe, expect, test } from 'vitest'
import { findTunnelTarget } from '../../../../../cli/kubectl/server/route.ts'

const IN_POD = { KUBERNETES_SERVICE_HOST: '10.96.0.1', POD_NAMESPACE: 'ci' }
const DNS: Readonly<Record<string, string>> = {
  'mintonce.mintonce.svc': '10.96.0.7',
  'mintonce.mintonce': '10.96.0.7',
  'mintonce.mintonce.svc.corp.internal': '10.96.0.7',
  'mintonce.mintonce.svc.example.org': '203.0.113.1',
  'gateway.ci.svc': '10.96.0.8',
  gateway: '10.96.0.8',
  'example.org': '203.0.113.1',
}

const route = (url: string, env = {}) => findTunnelTarget(new URL(url), env, async (host) => DNS[host])

describe('outside a pod', () => {
  test.each([
    'http://127.0.0.1:8080',
    'http://localhost',
    'http://[::1]:8080/prefix',
    'https://example.org',
    'https://10.0.0.1',
    'https://mintonce.mintonce.svc.example.org',
  ])('%s is called directly', async (url) => {
    expect(await route(url)).toBeUndefined()
  })

  test.each([
    ['http://mintonce.mintonce.svc.cluster.local', 80],
    ['http://mintonce.mintonce.svc:8080', 8080],
    ['https://mintonce.mintonce.svc', 443],
    ['https://mintonce.mintonce.svc.other.domain', 443],
    // It resolves, but plain HTTP must not leave this machine.
    ['http://mintonce.mintonce.svc.example.org', 80],
  ])('%s is reached through a tunnel', async (url, port) => {
    expect(await route(url)).toEqual({ namespace: 'mintonce', name: 'mintonce', port })
  })

  test.each([
    'http://example.org',
    'http://10.0.0.1',
    'http://mintonce.mintonce',
    'http://localhost.example.org',
    'http://127.0.0.1.example.org',
    'http://0.0.0.0',
  ])('%s is rejected', async (url) => {
    await expect(route(url)).rejects.toThrow(`refusing to send a token to ${url} over plain HTTP`)
  })
})

describe('in a pod', () => {
  test.each([
    'http://mintonce.mintonce.svc.cluster.local',
    'http://mintonce.mintonce',
    'http://mintonce.mintonce.svc.corp.internal',
    'http://gateway',
    'https://example.org',
  ])('%s is called directly', async (url) => {
    expect(await route(url, IN_POD)).toBeUndefined()
  })

  test.each([
    'http://example.org',
    'http://unknown.test',
    'http://10.96.0.7',
    'http://mintonce.mintonce.svc.example.org',
  ])('%s is rejected', async (url) => {
    await expect(route(url, IN_POD)).rejects.toThrow('over plain HTTP')
  })
})
