/** A helper process that runs the real pass. Each of its calls waits until the test lets it through. */
import { setImmediate } from 'node:timers/promises'
import { CallError } from '../../../../../controllers/k8s/call-error.ts'
import {
  type LoginServices,
  type Memory,
  reconcileLogin,
} from '../../../../../controllers/logins/reconcile/reconcile.ts'
import type { State } from '../../../../../controllers/logins/status.ts'
import type { Answer, Minted } from '../../../../../src/client/client.ts'
import type { Anything } from '../../../../support/kube.ts'
import { promise, watchWrite } from './promises.ts'
import type { World } from './world.ts'

/** `refused`: the call has no effect. `lost`: it has its effect, but fails. `late`: its response waits for the next step. */
export type Fate = 'answered' | 'refused' | 'lost' | 'late'

type PassOptions = Parameters<typeof reconcileLogin>[3]

interface Call {
  readonly name: string
  readonly run: () => Promise<unknown>
  readonly respond: (response: Promise<unknown>) => void
  /** Set when the call has had its effect. */
  response?: Promise<unknown>
}

const WRITES = ['writeSecret', 'deliver', 'annotatePods', 'mint', 'revoke']
export const isWrite = (call: string): boolean => WRITES.includes(call)
const broken = () => Promise.reject(new CallError('the connection broke'))

export class SimulatedController {
  /** How the last pass ended. */
  state: State | undefined
  /** The names of the calls that have reached a server. */
  readonly calls: string[] = []

  readonly #world: World
  readonly #services: LoginServices
  readonly #memory: Memory = {}
  readonly #waiting: Call[] = []
  #isDead = false
  #lastRecord = ''

  constructor(world: World) {
    this.#world = world
    const gated = <T extends object>(api: T): T =>
      Object.fromEntries(
        Object.entries(api).map(([method, call]) => [
          method,
          (...args: Anything[]) => this.#enqueue(nameOf(method, args), () => call(...args)),
        ]),
      ) as T
    this.#services = {
      now: () => world.now,
      log: world.log,
      cluster: gated(world.cluster),
      mintonce: gated(world.database.asHelper),
      consent: 'annotation',
      controllerId: `helper-${world.unique()}`,
      onDelivery: () => undefined,
    }
  }

  get isReconciling(): boolean {
    return this.#waiting.length > 0
  }

  #enqueue(name: string, run: Call['run']): Promise<unknown> {
    if (this.#isDead) return broken()
    return new Promise((respond) => this.#waiting.push({ name, run, respond }))
  }

  /** Lets one call through, and starts a pass if none is running. */
  async step(fate: Fate = 'answered', options?: PassOptions): Promise<void> {
    if (!this.isReconciling) {
      void reconcileLogin(this.#services, this.#world.login, this.#memory, options).then((state) => {
        this.state = state
      })
    }
    const [call] = this.#waiting
    if (!call) throw new Error('the pass has made no call')
    if (fate !== 'refused' && !call.response) await this.#perform(call)
    if (fate === 'late') return
    if (fate !== 'answered') this.#record(`${call.name} is ${fate}`)
    this.#waiting.shift()
    call.respond(fate === 'answered' && call.response ? call.response : broken())
    // The pass runs until its next call, or until it ends.
    await setImmediate()
    if (!this.isReconciling) this.#record(`${this.state?.reason}: ${this.state?.message}`)
  }

  async #perform(call: Call): Promise<void> {
    const { name } = call
    if (name === 'mint') promise('a dry run comes before each mint', this.calls.at(-1) === 'dryRun')
    const check = isWrite(name) ? watchWrite(this.#world) : undefined
    call.response = call.run()
    const result: Anything = await call.response.catch(() => ({ ok: false }))
    this.calls.push(name)
    if (!check) return
    const account = name === 'deliver' ? this.#world.pair : result?.value?.status
    this.#record(`${name} ${result?.ok === false ? 'fails' : (account?.username ?? 'succeeds')}`)
    const minted: Answer<Minted> | undefined = name === 'mint' ? result : undefined
    if (minted?.ok) this.#world.minted.push(minted.value.status)
    check()
  }

  #record(what: string): void {
    if (what !== this.#lastRecord) this.#world.history.push(`  ${this.#services.controllerId}: ${what}`)
    this.#lastRecord = what
  }

  /** From now on, no call reaches a server. The pass still runs to its end, so that it clears its timers. */
  kill(): void {
    this.#record(`is killed after ${this.calls.at(-1)}`)
    this.#isDead = true
    for (const call of this.#waiting.splice(0)) call.respond(broken())
  }

  /** Finishes the running pass, or else makes a whole one. */
  async reconcile(options?: PassOptions): Promise<State | undefined> {
    do await this.step('answered', options)
    while (this.isReconciling)
    return this.state
  }

  /** Makes passes until one ends with one of these reasons. The world moves on between them. */
  async until(...reasons: readonly State['reason'][]): Promise<void> {
    for (let passes = 0; passes < 30; passes += 1) {
      const state = await this.reconcile()
      if (state && reasons.includes(state.reason)) return
      this.letWorldMove()
    }
    promise(`the Login reaches ${reasons.join(' or ')}`, false)
  }

  /** Skips the time for which the last pass asked to wait. The engine and the rollout take one step. */
  letWorldMove(): void {
    const world = this.#world
    const until = this.state?.reason === 'Delivered' ? 0 : (this.state?.until ?? 0)
    world.wait(Math.max(until - world.now, 100))
    world.runEngine()
    world.roll()
    world.catchUpWatch()
  }
}

function nameOf(method: string, args: Anything[]): string {
  const options = args.at(-1)
  if (method === 'annotatePods' && options.isDryRun) return 'tryRestart'
  if (method !== 'writeSecret') return method
  if (options?.isDryRun) return 'dryRun'
  return options?.hasNewPassword ? 'deliver' : method
}
