/** A user's program, on a machine of its own. It runs a copy of the state machine, and is restarted. */
import type { Prng } from '../../src/base/index.ts'
import { ClusterClient } from '../../src/client/index.ts'
import type { Address } from '../../src/client/index.ts'
import { sleep } from '../../src/io/index.ts'
import { LogError } from '../../src/log/embedded/index.ts'
import type { LogEvent } from '../../src/log/embedded/index.ts'
import { AppendAtEndRequest } from '../../src/protocol/extensions/index.ts'
import { ReplicatedMachine } from '../../src/replicated/index.ts'
import { NodeConnection } from '../../src/rpc/index.ts'
import { KAFKA_PORT } from '../cluster/profile.ts'
import type { Machine, SimProcess, World } from '../index.ts'
import { Violation } from '../violation.ts'
import type { History, State, Writer } from './history.ts'
import type { ReplicatedProfile } from './profile.ts'

export const LOG_NAME = 'shop'
/** That of `openStateMachine`. */
const REQUEST_TIMEOUT_MS = 10_000

/** One opening of the state machine. */
interface Copy extends Writer {
  readonly process: SimProcess
  readonly machine: ReplicatedMachine<State, number, number>
  shallClose: boolean
}

export class Program {
  readonly machine: Machine
  process: SimProcess
  commitCount = 0
  /** It has closed the log for good. */
  hasEnded = false
  /** Called when a commit has resolved. */
  onConfirmed: () => void = () => {}
  readonly #world: World
  readonly #profile: ReplicatedProfile
  readonly #history: History
  readonly #prng: Prng
  /** It ends when it has confirmed so many commits. */
  #commitCountMax = Infinity

  constructor(world: World, profile: ReplicatedProfile, history: History, name: string) {
    this.machine = world.machine(name)
    this.#world = world
    this.#profile = profile
    this.#history = history
    this.#prng = world.prng(name)
    this.process = this.#start()
  }

  endAfterNextCommit(): void {
    this.#commitCountMax = this.commitCount + 1
  }

  get #isOver(): boolean {
    return this.commitCount >= this.#commitCountMax
  }

  #start(): SimProcess {
    const process = this.machine.start('app', (it) => this.#main(it))
    const restart = (): void => void (this.process = this.#start())
    const die = () => this.#world.schedule(this.#prng.int(1, 500), 'restart a program', restart)
    process.own({ die })
    return process
  }

  async #main(process: SimProcess): Promise<void> {
    while (!this.#isOver) {
      await sleep(process.io.clock, this.#prng.int(1, this.#profile.thinkMs))
      const copy = await this.#open(process).catch((error: unknown) => this.#check(error))
      if (copy === undefined) continue
      const writing = Array.from({ length: this.#profile.clients }, () =>
        this.#keepCalling(copy, (signal) => this.#write(copy, signal)),
      )
      // The reader goes on while the writers wait for a leader that is cut off.
      await Promise.all([...writing, this.#keepCalling(copy, (signal) => this.#read(copy, signal))])
      await copy.machine.close()
    }
    this.hasEnded = true
  }

  async #open(process: SimProcess): Promise<Copy> {
    const history = this.#history
    const { mode, snapshotBytes, timeoutMs } = this.#profile.log
    const exclusive = mode === 'exclusive'
    const writer = { name: process.name, fencedAt: Infinity }
    const noteFence = exclusive ? history.beginFencing(writer) : null
    const endMin = history.end
    let appliedCount = 0
    const machine = await ReplicatedMachine.open(this.#clientOn(process), LOG_NAME, {
      exclusive,
      snapshotBytes,
      timeoutMs,
      initial: (): State => ({ ids: [] }),
      apply: ({ ids }, id: number, offset) => {
        appliedCount += 1
        try {
          history.applied(id, offset)
        } catch (violation) {
          // The machine would catch it.
          this.#world.fail(violation)
        }
        return ids.push(id) - 1
      },
      onEvent: (event) => this.#checkEvent(event),
    })
    this.#note(`has opened the log at ${machine.appliedEnd}`)
    history.read(writer.name, machine.state, endMin)
    noteFence?.(machine.log.end)
    if (appliedCount < machine.appliedEnd) history.count('openings from a snapshot')
    const first = machine.state
    void machine
      .waitFor((state) => state !== first)
      .then(
        () => history.count('snapshots loaded by a running copy'),
        () => {},
      )
    return Object.assign(writer, { process, machine, shallClose: false })
  }

  async #keepCalling(copy: Copy, call: (signal: AbortSignal) => Promise<void>): Promise<void> {
    const prng = this.#prng
    const { clock } = copy.process.io
    while (!copy.shallClose && !this.#isOver) {
      const stop = new AbortController()
      if (prng.chance(0.05)) clock.after(prng.pick([1, 5, 500]), () => stop.abort())
      await call(stop.signal).catch((error: unknown) => this.#check(error))
      await sleep(clock, prng.chance(0.3) ? 0 : prng.int(1, this.#profile.thinkMs))
    }
  }

  async #read({ name, machine }: Copy, signal: AbortSignal): Promise<void> {
    const history = this.#history
    const endMin = history.end
    await machine.sync({ signal })
    history.read(name, machine.state, endMin)
    history.count('syncs')
  }

  async #write(copy: Copy, signal: AbortSignal): Promise<void> {
    const prng = this.#prng
    const { machine } = copy
    const chance = prng.float()
    if (chance < 0.9) {
      const isConditional = this.#profile.log.mode !== 'kafka' && prng.chance(0.25)
      const length = prng.pick([1, 1, 1, 3])
      const ifEnd = isConditional ? machine.appliedEnd : undefined
      await Promise.all(Array.from({ length }, () => this.#commit(copy, ifEnd, signal)))
    } else if (chance < 0.96) {
      await machine.snapshot({ signal })
    } else {
      copy.shallClose = true
    }
  }

  async #commit(copy: Copy, ifEnd: number | undefined, signal: AbortSignal): Promise<void> {
    const history = this.#history
    const change = history.newChange(copy, ifEnd)
    this.#note(`commits ${change.id}${ifEnd === undefined ? '' : ` if the end is ${ifEnd}`}`)
    try {
      history.confirmed(change, await copy.machine.commit(change.id, { ifEnd, signal }))
    } catch (error) {
      this.#check(error)
      const { code, mayBeStored } = error as LogError
      history.failed(change, mayBeStored)
      if (code === 'FENCED') copy.shallClose = true
      return
    }
    this.#note(`has stored ${change.id} at ${change.offset}`)
    history.count(ifEnd === undefined ? 'commits' : 'conditional commits')
    this.commitCount += 1
    this.onConfirmed()
  }

  /** Throws the error again unless the run explains it. */
  #check(error: unknown): undefined {
    if (!(error instanceof LogError)) throw error
    const { code, message, mayBeStored } = error
    this.#note(`is told ${code}: ${message}`)
    this.#history.count(`${code} errors`)
    if (['UNAVAILABLE', 'ABORTED', 'CONFLICT', 'SNAPSHOT_FAILED'].includes(code)) return
    if (code === 'OUT_OF_RANGE' && mayBeStored) return
    if (code === 'FENCED' && this.#profile.log.mode === 'exclusive') return
    throw new Violation('error', `${code}: ${message}`)
  }

  #checkEvent({ event, message }: LogEvent): void {
    if (event === 'log.snapshot.failed') this.#history.count('failed snapshots')
    else this.#world.fail(new Violation('error', `${event}: ${message}`))
  }

  #clientOn({ io }: SimProcess): ClusterClient {
    const { nodes, log } = this.#profile
    const addresses = nodes.map(({ host }) => ({ host, port: KAFKA_PORT }))
    const fetchJson = () => Promise.reject(new Error('There is no HTTP'))
    const Client = log.mode === 'kafka' ? KafkaOnlyClient : ClusterClient
    const timeoutMs = Math.min(log.timeoutMs, REQUEST_TIMEOUT_MS)
    return new Client({ ...io, fetchJson }, addresses, timeoutMs, 'log')
  }

  #note(what: string): void {
    this.#world.note(`program: ${this.machine.name} ${what}`)
  }
}

/** Its connections deny that the brokers serve AppendAtEnd. */
class KafkaOnlyClient extends ClusterClient {
  override async at(address: Address, purpose?: string): Promise<NodeConnection> {
    const node = await super.at(address, purpose)
    node.versionOf = (request, max) =>
      request.key === AppendAtEndRequest.key
        ? null
        : NodeConnection.prototype.versionOf.call(node, request, max)
    return node
  }
}
