/** For tests in which one simulated process after the other opens the same log. */
import { present } from '#foundation/base'
import { World } from '#foundation/simulated'
import type { Machine } from '#foundation/simulated'
import type { LogConfig } from '../config.ts'
import { LogManager } from '../log-manager.ts'
import { batch, EPOCH, readAll, SMALL } from '../logs.fixture.ts'
import type { LogManagerOptions } from '../manager-options.ts'
import type { PartitionLog } from '../partition-log.ts'

const LOG_DIR = '/d/log'
const TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAAAQ'
/** The files of the first segment, without their suffix. */
export const FIRST_SEGMENT = `${LOG_DIR}/t-0/00000000000000000000`

export interface LivesOptions extends Partial<LogConfig> {
  /** Opens the log as the metadata log is opened: without checkpoints. */
  readonly isUnlisted?: boolean
  /** By default every third seed has a commit journal. */
  readonly hasJournal?: boolean
}

export class Lives {
  readonly world: World
  readonly machine: Machine
  /** For the processes that start from now on. */
  managerOptions: Partial<LogManagerOptions> = {}
  readonly #config: LogConfig
  readonly #isUnlisted: boolean
  readonly #journalBytes: number
  #end: { kill(): void; stop(): Promise<void> } | null = null
  #manager: LogManager | null = null
  #count = 0

  constructor(seed: number, options: LivesOptions = {}) {
    const { isUnlisted = false, hasJournal = seed % 3 === 0, ...config } = options
    this.world = new World({ seed })
    this.machine = this.world.machine('a')
    this.#config = { ...SMALL, segmentBytes: 64 * 1024, ...config }
    this.#isUnlisted = isUnlisted
    this.#journalBytes = hasJournal ? 128 * 1024 : 0
    this.machine.process('setup').io.disk.makeDirectory('/d')
  }

  async open(): Promise<PartitionLog> {
    const { world } = this
    const process = this.machine.process(`life ${++this.#count}`)
    const config = this.#config
    const manager = await world.settle(
      LogManager.open(process.io, {
        dirs: [LOG_DIR],
        clusterId: 'c',
        nodeId: 1,
        format: true,
        configOf: () => config,
        journalBytes: this.#journalBytes,
        ...this.managerOptions,
      }),
    )
    this.#manager = manager
    this.#end = { kill: () => process.kill(), stop: () => world.settle(manager.close()) }
    return world.settle(
      this.#isUnlisted
        ? manager.openMetadataLog(LOG_DIR, '__cluster_metadata', 0, TOPIC_ID, config)
        : manager.openOrCreate('t', 0, TOPIC_ID, config),
    )
  }

  get manager(): LogManager {
    return present(this.#manager, 'a process runs')
  }

  /** Gives the running process so many more partitions of the topic. */
  addLogs(count: number): Promise<PartitionLog[]> {
    const { manager } = this
    const logs = Array.from({ length: count }, (_, index) =>
      manager.openOrCreate('t', index + 1, TOPIC_ID, this.#config),
    )
    return this.world.settle(Promise.all(logs))
  }

  async reopenAfter(end: 'kill' | 'stop' | 'powerCut'): Promise<PartitionLog> {
    if (end === 'powerCut') {
      if (this.machine.isOn) this.machine.powerCut()
      this.machine.powerOn()
    } else {
      await this.#end?.[end]()
    }
    return this.open()
  }

  async stop(): Promise<void> {
    await this.#end?.stop()
  }

  /** Appends `count` batches, and flushes each. */
  async commit(log: PartitionLog, count: number): Promise<void> {
    for (let i = 0; i < count; i++) {
      log.append(batch(), EPOCH)
      await this.world.settle(log.flush())
    }
  }

  /** Lets the background flusher sync everything and move the recovery point. */
  async rest(): Promise<void> {
    await this.world.run({ forMs: 10_000 })
  }

  /** What is left after a power cut. Even seeds rest before it. */
  async survivors(): Promise<{ batches: number; damage: readonly unknown[] }> {
    if (this.world.seed % 2 === 0) await this.rest()
    const log = await this.reopenAfter('powerCut')
    return { batches: (await this.world.settle(readAll(log))).length, damage: log.damage }
  }

  /** Durably writes into an existing file, as a faulty disk or another program would. */
  async overwrite(path: string, bytes: Buffer, position: number): Promise<void> {
    const file = this.machine.process(`other ${++this.#count}`).io.disk.open(path, 'write')
    file.write([bytes], position)
    await this.world.settle(file.sync())
    file.close()
  }
}
