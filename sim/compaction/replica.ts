import { BufferPool, present } from '#foundation/base'
import type { Disk } from '#foundation/io'
import type { Machine, SimProcess } from '#foundation/simulated'
import { readBatchHeader } from '#kafka/records'
import { cleanerWith, LogManager, ReadCache } from '#storage/log'
import type { FetchBatches, PartitionLog } from '#storage/log'
import type { CompactionProfile } from './profile.ts'

export const LOG_DIR = '/data'
export const TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAAAQ'

/** Room for a few pieces, so that they also push each other out. */
const CACHE_MEMORY = { sizeBytesMax: 1024 * 1024, resize: () => true }

export type ReplicaSettings = Pick<CompactionProfile, 'config' | 'cleaner' | 'journalBytes'>

/** A simulated machine with the log `t-0` and a cleaner. */
export class Replica {
  readonly machine: Machine
  starts = 0
  isFullyReplicated = true
  /** A start found the log in no checkpoint. Recovery then keeps what it cuts off as a stray. */
  mayHaveStrays = false
  settings: ReplicaSettings
  #process: SimProcess | undefined
  #opened: { manager: LogManager; log: PartitionLog; cache: ReadCache } | undefined

  constructor(machine: Machine, settings: ReplicaSettings) {
    this.machine = machine
    this.settings = settings
  }

  get isUp(): boolean {
    return this.#process?.isDead === false
  }

  get log(): PartitionLog {
    return present(this.#opened, 'the replica was started').log
  }

  get manager(): LogManager {
    return present(this.#opened, 'the replica was started').manager
  }

  /** What the readers of this process share. */
  get cache(): ReadCache {
    return present(this.#opened, 'the replica was started').cache
  }

  /** Resolves when the log is open, or the process has died. */
  start(): Promise<void> {
    const { config, journalBytes } = this.settings
    this.#process?.kill()
    if (!this.machine.isOn) this.machine.powerOn()
    return new Promise((resolve) => {
      this.#process = this.machine.start(`log ${this.starts++}`, async (process) => {
        const { io } = process
        this.mayHaveStrays ||= isFoundWithoutCheckpoint(io.disk)
        const manager = await LogManager.open(io, {
          dirs: [LOG_DIR],
          clusterId: 'c',
          nodeId: 1,
          format: true,
          journalBytes,
          configOf: () => config,
          cleaner: cleanerWith({
            settings: () => this.settings.cleaner,
            isFullyReplicated: () => this.isFullyReplicated,
          }),
        })
        process.afterStep = () => manager.checkInvariants()
        const log = await manager.openOrCreate('t', 0, TOPIC_ID, config)
        const cache = new ReadCache(io.clock, new BufferPool(0), CACHE_MEMORY)
        this.#opened = { manager, log, cache }
        resolve()
      })
      this.#process.own({ die: () => resolve() })
    })
  }

  kill(): void {
    this.#process?.kill()
  }

  /** Appends as leader. The batches get their offsets. */
  append(batches: readonly Buffer[], leaderEpoch: number): void {
    for (const buffer of batches) {
      const result = this.log.append(
        { buffer, header: readBatchHeader(buffer, 0) },
        { leaderEpoch },
      )
      if (result.kind !== 'appended') throw new Error(`Cannot append: ${JSON.stringify(result)}`)
    }
  }

  /** Serves committed batches to another replica. */
  readonly fetch: FetchBatches = async (offset, maxBytes) => {
    const { log, cache } = this
    const result = await log.read(offset, {
      maxBytes,
      offsetEndMax: log.highWatermark,
      minOneBatch: true,
      cache,
    })
    return result.kind === 'batches' ? result.buffer : { problem: JSON.stringify(result) }
  }

  /** Copies what the leader has committed, without a flush. */
  async follow(leader: Replica): Promise<void> {
    const { log } = this
    while (log.logEnd < leader.log.highWatermark) {
      const batches = await leader.fetch(log.logEnd, 600)
      const result =
        Buffer.isBuffer(batches) && batches.length > 0 ? log.appendFollower(batches) : null
      if (result?.kind !== 'appended') {
        throw new Error(`Cannot follow at ${log.logEnd}: ${JSON.stringify(result ?? batches)}`)
      }
    }
    log.highWatermark = log.logEnd
  }
}

function isFoundWithoutCheckpoint(disk: Disk): boolean {
  if (!disk.exists(`${LOG_DIR}/t-0`)) return false
  const checkpoint = disk.readFile(`${LOG_DIR}/recovery-point-offset-checkpoint`)
  return !checkpoint.includes('\nt 0 ')
}
