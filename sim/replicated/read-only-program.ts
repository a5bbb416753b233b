/** A program that opens the log with `readOnly`: with any release's rules, or with none. */
import type { Prng } from '#foundation/base'
import { sleep } from '#foundation/io'
import type { Machine, SimProcess } from '#foundation/simulated'
import { readRecords, wholeBatches } from '#kafka/records'
import { LogError } from '#libraries/embedded-log'
import type { LogEvent } from '#libraries/embedded-log'
import { ReadOnlyMachine } from '#libraries/replicated-log'
import type { Change, Release, State } from '../releases.ts'
import { SlowReader } from '../slow-reader.ts'
import { Violation } from '../violation.ts'
import { clientOn } from './clients.ts'
import { LOG_NAME } from './program.ts'
import type { Surroundings } from './program.ts'

/** The last three also serve named readers, and AppendAtEnd without records is a `sync`. */
const ALLOWED =
  /^(Metadata|Describe|Fetch|ListOffsets|OffsetForLeaderEpoch|InitProducerId|Produce|AppendAtEnd)/
const POSITION = /^\{"type":"(reader|progress)","name":"report"/

export class ReadOnlyProgram {
  readonly machine: Machine
  process: SimProcess
  readonly #run: Surroundings
  readonly #prng: Prng
  readonly #reader: SlowReader
  /** What it has got without rules, as in `Releases.applied`. It may be ahead of all other copies. */
  readonly #seen: Array<readonly [offset: number, change: string | undefined]> = []
  #hasEnded = false

  constructor(run: Surroundings) {
    this.machine = run.world.machine('report')
    this.#run = run
    this.#prng = run.world.prng('report')
    this.#reader = new SlowReader('report', this.#prng, run.releases, run.history.count)
    this.process = this.#start()
  }

  /** Call it when another copy has applied the whole log. */
  end(): void {
    this.#hasEnded = true
    this.process.kill()
    for (const [offset, change] of this.#seen) {
      if (change !== this.#run.releases.applied.get(offset))
        throw new Violation('read-only', `without rules it has got ${change} at offset ${offset}`)
    }
  }

  #start(): SimProcess {
    const process = this.machine.start('report', (it) => this.#main(it))
    const restart = (): void => {
      if (!this.#hasEnded) this.process = this.#start()
    }
    process.own({ die: () => this.#run.world.schedule(100, 'restart a program', restart) })
    return process
  }

  async #main(process: SimProcess): Promise<void> {
    const { world, history, releases, profile } = this.#run
    const pause = () => sleep(process.io.clock, this.#prng.int(1, profile.thinkMs))
    for (;;) {
      await pause()
      const release = this.#prng.chance(0.3)
        ? null
        : releases.drawReadOnly(this.#prng, {
            onApply: ({ id }, result) => history.applied(id, result),
          })
      const endMin = history.end
      let machine: ReadOnlyMachine<State, Change> | undefined
      try {
        machine = await this.#open(process, release)
        await (release === null
          ? this.#readChanges(machine, pause)
          : this.#readStates(machine, endMin, pause))
      } catch (error) {
        if (!(error instanceof LogError)) throw error
        const { code, message } = error
        world.note(`program: report is told ${code}: ${message}`)
        const isExplained =
          code === 'UNAVAILABLE' ||
          (endMin === 0 && ['NOT_FOUND', 'UNSUITABLE'].includes(code)) ||
          // No trim waits for `changes`.
          (release === null ? code === 'OUT_OF_RANGE' : releases.explains(release, message))
        if (!isExplained) throw new Violation('error', `read-only: ${code}: ${message}`)
      }
      await machine?.close()
    }
  }

  /** It passes a writer's options, which must have no effect. */
  #open(process: SimProcess, release: Release | null): Promise<ReadOnlyMachine<State, Change>> {
    const { world, profile, releases } = this.#run
    const client = clientOn(process, profile, (name, draft) => {
      const value = valuesIn(draft).find((it) => !POSITION.test(it))
      if (!ALLOWED.test(name) || value !== undefined)
        world.fail(new Violation('read-only', `it sends ${name} ${value ?? ''}`))
    })
    const onEvent = ({ event, message }: LogEvent): void => {
      if (event === 'log.reader.failed' || (release && releases.explains(release, message))) return
      world.fail(new Violation('error', `read-only: ${event}: ${message}`))
    }
    const settings = {
      timeoutMs: profile.log.timeoutMs,
      exclusive: true,
      snapshotBytes: 1,
      keepChangesMs: 1,
      onEvent,
    }
    return ReadOnlyMachine.open(client, LOG_NAME, { ...settings, ...release })
  }

  async #readStates(
    machine: ReadOnlyMachine<State, Change>,
    endMin: number,
    pause: () => Promise<void>,
  ): Promise<void> {
    const { history, releases } = this.#run
    do {
      history.read('report', machine.state, endMin)
      releases.checkState(machine)
      history.count('read-only states')
      if (this.#reader.isActive && this.#prng.chance(0.4)) await this.#reader.visit(machine, pause)
      await pause()
      endMin = history.end
      await machine.sync()
    } while (this.#prng.chance(0.8))
  }

  async #readChanges(
    machine: ReadOnlyMachine<State, Change>,
    pause: () => Promise<void>,
  ): Promise<void> {
    let next = machine.log.start
    do {
      for await (const { offset, version, change } of machine.changes({ from: next })) {
        while (next < offset) this.#seen.push([next++, undefined])
        this.#seen.push([next++, JSON.stringify([version, change])])
        this.#run.history.count('changes read without rules')
      }
      await pause()
    } while (this.#prng.chance(0.7))
  }
}

/** The values of all records in a request. */
function valuesIn(draft: unknown): string[] {
  if (!(draft instanceof Buffer))
    return draft instanceof Object ? Object.values(draft).flatMap(valuesIn) : []
  return [...wholeBatches(draft)].flatMap((header) =>
    readRecords(draft, header).map(({ value }) => String(value)),
  )
}
