/** A state machine on a simulated disk, whose files a test harms between two runs. */
import { expect } from 'vitest'
import { World } from '#foundation/simulated'
import { openLog, openStateMachine } from '../index.ts'
import type { Log, LogEvent, StateMachine } from '../index.ts'

type List = StateMachine<{ ids: number[] }, number, number>

export const upTo = (end: number): number[] => Array.from({ length: end }, (_, id) => id)

export class Shop {
  readonly world
  readonly host
  readonly disk
  /** The errors and warnings of the last run. */
  events: LogEvent[] = []
  list!: List
  #process

  constructor(seed = 1) {
    this.world = new World({ seed })
    this.host = this.world.machine('a', { disk: { mayStopLoops: true } })
    this.disk = this.host.process('tool').io.disk
    this.#process = this.host.process('program')
  }

  /** Kills the last run, and returns the options for the next. */
  restart() {
    this.#process.kill()
    this.#process = this.host.process('program')
    this.events = []
    const onEvent = (event: LogEvent) => {
      if (event.level !== 'info') this.events.push(event)
    }
    return { io: this.#process.io, journalBytes: 256 * 1024, onEvent }
  }

  async open(options: object = {}): Promise<number[]> {
    this.list = await openStateMachine('/d', {
      version: 1,
      initial: () => ({ ids: [] as number[] }),
      apply: ({ ids }, id: number) => ids.push(id),
      ...this.restart(),
      ...options,
    })
    return this.list.state.ids
  }

  /** Removes what marks the directory as a machine's. */
  openAsPlainLog(options: object = {}): Promise<Log> {
    const common = this.restart()
    const { disk } = common.io
    for (const { name } of disk.list('/d'))
      if (/fingerprint|readers/.test(name)) disk.removeFile(`/d/${name}`)
    return openLog('/d', { ...common, ...options })
  }

  /** Each change is its own offset. */
  async commit(batches: number, changesEach = 1): Promise<void> {
    for (let batch = 0; batch < batches; batch++) {
      const { appliedEnd } = this.list
      await Promise.all(upTo(changesEach).map((index) => this.list.commit(appliedEnd + index)))
    }
  }

  files(dir = '/d'): string[] {
    return this.disk
      .list(dir)
      .flatMap(({ name, kind }) =>
        kind === 'file' ? `${dir}/${name}` : this.files(`${dir}/${name}`),
      )
      .sort()
  }

  /** The open machine must keep new changes, and open again without an option. */
  async expectToGoOn(): Promise<void> {
    const end = this.list.appliedEnd + 2
    await this.commit(2)
    expect(await this.open()).toEqual(upTo(end))
    await this.list.close()
    expect(await this.open()).toEqual(upTo(end))
  }
}
