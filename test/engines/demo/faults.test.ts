/** The demo must fail when the server does not behave as it claims, regardless of what the API reports. */
import { expect, onTestFinished, test } from 'vitest'
import { databaseStory } from '../../../cli/demo/database-story.ts'
import { tell } from '../../../cli/demo/story.ts'
import { openDatabaseSandbox } from '../../../cli/local-server/database/database-sandbox.ts'
import { findInstallations } from '../../../cli/local-server/database/installations.ts'
import { startPostgresql } from '../../../cli/local-server/database/postgresql.ts'
import { runQuery } from '../../../cli/local-server/database/query.ts'
import { servicesFor } from '../../../cli/shared/command-services.ts'
import { createApp } from '../../../src/app.ts'
import { readConfig } from '../../../src/config/config.ts'
import type { Fetch } from '../../../src/core/deps.ts'
import { sendOver } from '../../../src/k8s/send.ts'
import { pathWithPostgresql } from '../../support/databases/for-demo.ts'

const ROLES = new URL('../../../deploy/base/rbac/', import.meta.url)

async function openDemo() {
  const server = await startPostgresql(findInstallations(await pathWithPostgresql()))
  if ('problem' in server) throw new Error(server.problem)
  const config = await readConfig({ MINTONCE_LOG_LEVEL: 'error' })
  const { admin, kube, close } = await openDatabaseSandbox(server, config, ROLES)
  onTestFinished(close)
  const app = createApp(servicesFor(config, sendOver(kube)))
  const fetch: Fetch = async (request) => app.fetch(request)

  return {
    admin,
    sql: (statement: string) => runQuery(server, server.admin, statement),
    /** Turns a revocation into a dry run, but reports it as applied. */
    skipRevocation:
      (instead?: () => Promise<unknown>): Fetch =>
      async (request) => {
        if (!request.url.endsWith('/revoke?fieldValidation=Strict')) return fetch(request)
        await instead?.()
        const response = await fetch(new Request(`${request.url}&dryRun=All`, request))
        const body = Object(await response.json())
        return Response.json(
          { ...body, status: { ...body.status, applied: true } },
          { status: response.status },
        )
      },
    async problemsWith(faults: { readonly fetch?: Fetch; readonly admin?: Fetch } = {}) {
      const lines: string[] = []
      const print = (line: string) => lines.push(line)
      const stage = { baseUrl: 'http://mintonce.test', fetch, admin, print, ...faults }
      expect(await tell(databaseStory(server), stage)).toBe(false)
      return lines.join('\n').match(/(?<=✗ ).*/g)
    },
  }
}

test('fails when a revocation is not applied', async () => {
  const { problemsWith, skipRevocation } = await openDemo()
  expect(await problemsWith({ fetch: skipRevocation() })).toEqual(['the query is still running'])
})

test('fails when a revocation terminates the session but leaves the password', async () => {
  const { problemsWith, skipRevocation, sql } = await openDemo()
  const fetch = skipRevocation(() =>
    sql("select pg_terminate_backend(pid) from pg_stat_activity where usename like 'mia%'"),
  )
  expect(await problemsWith({ fetch })).toEqual(['the revoked password was not rejected'])
})

test('fails when a read-only user can write', async () => {
  const { problemsWith, sql } = await openDemo()
  await sql('grant delete on orders to public')
  expect(await problemsWith()).toEqual(['the write was not denied'])
})

test('fails when a single connection is rejected during the rotation', async () => {
  const demo = await openDemo()
  let hasWrongPassword = false
  const admin: Fetch = async (request) => {
    if (request.method === 'PATCH') hasWrongPassword = true
    if (!hasWrongPassword || !request.url.includes('/secrets/')) return demo.admin(request)
    hasWrongPassword = false
    return Response.json({ data: { username: btoa('web-a'), password: btoa('wrong') } })
  }
  expect(await demo.problemsWith({ admin })).toEqual([
    'a connection failed: password authentication failed for user "web-a"',
  ])
})
