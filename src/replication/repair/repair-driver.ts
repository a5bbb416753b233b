/**
 * Repairs this node's damaged logs from other replicas, one range at a time. Uses the rate limit of
 * the scrub, which finds most damage. The log validates the fetched bytes (log/damage/repair.ts).
 */
import { partitionName, retryDelayMs } from '../../base/index.ts'
import { NetworkError } from '../../io/index.ts'
import type { Clock, Telemetry, Timer } from '../../io/index.ts'
import { LogError, Throttler } from '../../log/index.ts'
import type { FetchBatches, LogDamage, LogManager, PartitionLog } from '../../log/index.ts'
import type { BrokerSettings, MetadataImage } from '../../metadata/index.ts'
import { RpcError } from '../../rpc/index.ts'
import type { NodeConnection } from '../../rpc/index.ts'
import { fetchCommitted, repairSources } from './sources.ts'
import type { BatchesWanted } from './sources.ts'

export interface RepairEnv {
  readonly nodeId: number
  readonly logs: LogManager
  readonly clock: Clock
  readonly telemetry: Telemetry
  image(): MetadataImage
  settings(): BrokerSettings
  /** Opens a connection that the caller must close. Rejects with NetworkError or RpcError. */
  connectTo(brokerId: number): Promise<NodeConnection>
}

/** Totals since the process started. */
export interface RepairCounts {
  ranges: number
  bytes: number
  /** Attempts after which a range was still damaged. */
  failed: number
}

interface RepairJob {
  readonly log: PartitionLog
  retryCount: number
  dueMs: number
  /** The last failure message, kept so that it is not logged twice in a row. */
  lastWarning: string
}

/** Retries never stop, because a replica that has the range may come back. */
const BACKOFF_MS_MAX = 60_000

export class Repairs {
  readonly counts: RepairCounts = { ranges: 0, bytes: 0, failed: 0 }
  readonly #env: RepairEnv
  readonly #pacer: Throttler
  readonly #jobs = new Map<PartitionLog, RepairJob>()
  #timer: Timer | null = null
  #work: Promise<void> | null = null
  #connection: NodeConnection | null = null
  #isClosed = false

  constructor(env: RepairEnv) {
    this.#env = env
    this.#pacer = new Throttler(env.clock, () => env.settings().get('log.scrub.bytes.per.second'))
    env.logs.onDamage = (log) => this.#note(log)
    for (const log of env.logs.opened()) if (log.damage.length > 0) this.#note(log)
  }

  /** Resolves when the running repair has ended. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#timer?.cancel()
    this.#pacer.stop()
    this.#connection?.close()
    await this.#work
  }

  #note(log: PartitionLog): void {
    const dueMs = this.#env.clock.monotonicMs()
    const known = this.#jobs.get(log)
    if (known === undefined) {
      this.#jobs.set(log, { log, retryCount: 0, dueMs, lastWarning: '' })
    } else known.dueMs = dueMs
    this.#schedule()
  }

  #schedule(): void {
    this.#timer?.cancel()
    this.#timer = null
    if (this.#isClosed || this.#work !== null) return
    const next = [...this.#jobs.values()].toSorted((a, b) => a.dueMs - b.dueMs)[0]
    if (next === undefined) return
    const { clock } = this.#env
    this.#timer = clock.after(Math.max(0, next.dueMs - clock.monotonicMs()), () => {
      this.#work = this.#run(next).then(() => {
        this.#work = null
        this.#schedule()
      })
    })
  }

  async #run(job: RepairJob): Promise<void> {
    const { log } = job
    const { clock } = this.#env
    job.dueMs = Infinity
    for (const damage of log.damage) {
      if (!this.#isClosed) await this.#repair(job, damage)
    }
    if (!log.isUsable || log.damage.length === 0) this.#jobs.delete(log)
    // Back off, unless new damage has set an earlier time meanwhile.
    const nextMs = clock.monotonicMs() + retryDelayMs(job.retryCount++, BACKOFF_MS_MAX)
    job.dueMs = Math.min(job.dueMs, nextMs)
  }

  async #repair(job: RepairJob, damage: LogDamage): Promise<void> {
    const { log } = job
    const { cluster, topics } = this.#env.image()
    const topic = topics.byName(log.topic)
    const partition = topic?.partitions[log.partition]
    if (topic === undefined || partition === undefined) return
    const stored = this.#env.logs.get(log.topic, log.partition)
    if (stored?.opened !== log || !stored.belongsTo(topic.id)) return
    const problems: string[] = []
    for (const source of repairSources(partition, this.#env.nodeId, (id) => cluster.isAlive(id))) {
      const problem = await this.#repairFrom(source, topic.id, job, damage)
      if (problem === null || this.#isClosed || !log.isUsable) return
      problems.push(`broker ${source}: ${problem}`)
    }
    if (problems.length > 0) this.#failed(job, damage, problems.join('; '))
  }

  /** Returns why the repair from `source` failed, or null if nothing is left to repair. */
  async #repairFrom(
    source: number,
    topicId: string,
    job: RepairJob,
    damage: LogDamage,
  ): Promise<string | null> {
    const { log } = job
    try {
      const connection = await this.#env.connectTo(source)
      this.#connection = connection
      const outcome = await log.repair(damage, (offset, maxBytes) =>
        this.#fetch(connection, { topicId, partition: log.partition, offset, maxBytes }),
      )
      if (outcome.kind === 'gone') return null
      const { offsetEnd, sizeBytes, problem } = outcome
      if (offsetEnd > damage.offset) {
        job.retryCount = 0
        this.#repaired(log, { ...damage, offsetEnd }, source, sizeBytes)
      }
      return problem
    } catch (error) {
      return problemOf(error)
    } finally {
      this.#connection?.close()
      this.#connection = null
    }
  }

  async #fetch(connection: NodeConnection, wanted: BatchesWanted): ReturnType<FetchBatches> {
    if (!(await this.#pacer.next(wanted.maxBytes))) return { problem: 'the node stops' }
    try {
      const timeoutMs = this.#env.settings().get('replica.socket.timeout.ms')
      return await fetchCommitted(connection, wanted, timeoutMs)
    } catch (error) {
      return { problem: problemOf(error) }
    }
  }

  #repaired(log: PartitionLog, damage: LogDamage, source: number, sizeBytes: number): void {
    const { offset, offsetEnd, file, position } = damage
    const name = partitionName(log)
    this.counts.ranges += 1
    this.counts.bytes += sizeBytes
    this.#env.telemetry.log(
      'info',
      'log.repaired',
      `${name}: offsets ${offset} to ${offsetEnd - 1}, which were damaged, are repaired with ${sizeBytes} bytes from broker ${source}`,
      { partition: name, offset, offsetEnd, file, position, bytes: sizeBytes, from: source },
    )
  }

  #failed(job: RepairJob, { offset, offsetEnd }: LogDamage, problems: string): void {
    this.counts.failed += 1
    const name = partitionName(job.log)
    const message = `${name}: offsets ${offset} to ${offsetEnd - 1} are damaged and cannot be repaired now: ${problems}`
    if (job.lastWarning === message) return
    job.lastWarning = message
    const fields = { partition: name, offset, offsetEnd }
    this.#env.telemetry.log('warn', 'log.repair.failed', message, fields)
  }
}

/** Returns the message of an operating error. Rethrows any other error. */
function problemOf(error: unknown): string {
  const isExpected =
    error instanceof RpcError || error instanceof NetworkError || error instanceof LogError
  if (!isExpected) throw error
  return error.message
}
