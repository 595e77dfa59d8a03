import { expect, test } from 'vitest'
import { LOOP_STEP } from '../../../../sizes.ts'
import { pick, type Random, seeded } from '../../../../support/fuzz/http.ts'
import { callOver } from '../../../../support/in-memory/app-over.ts'
import {
  RELEASE,
  SECRETS,
  type SyncPlace,
  syncPlace,
  users,
} from '../../../../support/in-memory/sync-place.ts'
import type { Anything } from '../../../../support/kube.ts'
import { accepts } from '../../../../support/passwords/verify.ts'

const SEED = Number(process.env.MINTONCE_FUZZ_SEED ?? 1)
const KEY = 'credentials.cozystack.io/'
const GUEST = 'guest:$apr1$saltsalt$0123456789abcdefghijk.\n'
/** The record remembers ten operations. */
const WRITES = 10

const declare = (annotations: object, stringData?: object) => (place: SyncPlace) =>
  place.admin.create(SECRETS, {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: `${RELEASE}.web.account`, labels: { [`${KEY}account`]: 'true' }, annotations },
    stringData,
  })

const text = ({ data = {} }: Anything): string => Object.values<string>(data).map(atob).join('\n')
const values = (secret: Anything): string[] => text(secret).match(/\$apr1\$[\w./$]+|SCRAM\S+|\w{32,}/g) ?? []

/** One thing that a person or a tool does to a Secret. `earlier` is one of its earlier versions. */
function edit(random: Random, secret: Anything, earlier: Anything): void {
  secret.data ??= {}
  const { data, metadata } = secret
  const anyKey = () => pick(random, ['users', 'password', 'auth'])
  const key = anyKey()
  const annotate = (name: string, ...choices: string[]) => {
    metadata.annotations[KEY + name] = pick(random, [undefined, ...choices])
  }
  const rewrite = (change: (file: string) => string) => {
    data[key] = btoa(change(atob(data[key] ?? '')))
  }
  pick<() => unknown>(random, [
    () => annotate('format', 'apr1', 'apr1', 'sha256', 'plaintext', 'typo'),
    () => annotate('username', 'web', 'root'),
    () => annotate('htpasswd-key', 'users', 'auth'),
    () => annotate('key', 'password', 'auth'),
    () => annotate('template', 'user {username} on {value} ~*', '{"hash": "{value}"}', 'broken'),
    () => Object.assign(data, { username: btoa(pick(random, ['web', 'root'])) }),
    () => Object.assign(metadata.annotations, { [`${KEY}origin`]: pick(random, ['Revoked', 'NotIssued']) }),
    () => Object.assign(secret, { data: earlier.data }),
    () => Object.assign(data, earlier.data),
    () => Object.assign(data, { [key]: data[anyKey()] }),
    () => Object.assign(data, { users: btoa(GUEST + atob(data.users ?? '')) }),
    () => delete data[key],
    () => rewrite(() => 'chosen'),
    () => rewrite((file) => `${file}\n${atob(earlier.data?.[key] ?? '')}`),
    () => rewrite((file) => file.replaceAll('\n', '\r\n')),
    () => rewrite((file) => file.replace(/^web:/m, pick(random, ['root:', '#web:', ' web:']))),
    () => rewrite((file) => file.replace(/^web:.*/m, '')),
  ])()
}

test.each<[string, (place: SyncPlace) => Promise<unknown>]>([
  [
    'an htpasswd file',
    declare({ [`${KEY}format`]: 'apr1', [`${KEY}username`]: 'web', [`${KEY}htpasswd-key`]: 'users' }),
  ],
  ['a self-declared key', declare({ [`${KEY}format`]: 'sha256' }, { username: 'web' })],
  [
    'a template',
    declare({ [`${KEY}format`]: 'sha256', [`${KEY}template`]: 'a {value} b' }, { username: 'web' }),
  ],
  ["a definition's account", (place) => place.orders(users('web')).then(place.sync)],
])('%s is never Revoked or NotIssued while it holds a value that was handed out', async (_, create) => {
  let comebacks = 0
  for (let seed = SEED; seed < SEED + 20; seed += LOOP_STEP) {
    const place = await syncPlace()
    await create(place)
    comebacks += await play(place, seed)
  }
  expect(comebacks).toBeGreaterThan(10 / LOOP_STEP)
})

/** Without its template and its last value, a file cannot be written. The answer says what to fix. */
const needsMending = ({ status }: Anything, { metadata }: Anything): boolean =>
  [404, 422].includes(status) && /^\[[^}]*"isTemplated"/.test(metadata.annotations[`${KEY}history`])

/** Returns how often the record said Revoked while an edit had brought a minted value back. */
async function play(place: SyncPlace, seed: number): Promise<number> {
  const random = seeded(seed)
  const call = (method: string, path = '') => callOver(place, method, `credentials/${RELEASE}.web${path}`)
  const versions: [Anything] = [await place.secret('web')]
  const handedOut: string[] = []
  const isOpen = (secret: Anything) => handedOut.some((value) => text(secret).includes(value))
  const guests = ({ data }: Anything) => atob(data?.users ?? '').match(/^guest:.*/gm)
  let comebacks = 0

  for (let writes = 0; writes < WRITES;) {
    const step = writes === 0 ? 'mint' : pick(random, ['mint', 'revoke', 'edit', 'edit', 'edit'])
    const [before] = versions
    const answer =
      step === 'edit'
        ? await place.changeSecret('web', (secret) => edit(random, secret, pick(random, versions)))
        : await call('POST', `/${step}`)
    const after = await place.secret('web')
    const about = `MINTONCE_FUZZ_SEED=${seed}, step ${versions.unshift(after) - 1}: ${step}`
    const isStuck = needsMending(answer, after)
    if (step === 'revoke' && !isStuck) expect([answer.status, isOpen(after)], about).toEqual([201, false])
    writes += Number(isStuck)
    if (answer.status === 201) {
      writes += 1
      // A definition replaces the whole Secret of another user, and its history with it.
      if (after.metadata.uid !== before.metadata.uid) break
      expect(guests(after), about).toEqual(guests(before))
    }
    const password = answer.body?.status.password
    if (password)
      handedOut.push(
        values(after).find((value) => !text(before).includes(value) && accepts(value, password)) ?? '',
      )
    if (!isOpen(after)) continue
    expect((await call('GET')).body.status.password?.origin ?? '', about).not.toMatch(/Revoked|NotIssued/)
    comebacks += Number(after.metadata.annotations[`${KEY}origin`] === 'Revoked')
  }
  return comebacks
}
