/**
 * Repairs corrupt ranges in this node's logs by fetching the affected offsets from other replicas,
 * one range at a time. The code calls such a range "damage": flushed bytes that fail validation.
 * Repairs use the rate limit of the scrub, the background scan of all logs that finds most
 * corruption. The log validates the fetched bytes (log/damage/repair.ts).
 */
import { partitionName, retryDelayMs } from '#foundation/base'
import { NetworkError } from '#foundation/io'
import type { Clock, Telemetry, Timer } from '#foundation/io'
import type { BrokerSettings, MetadataImage } from '#kafka/metadata'
import { RpcError } from '#kafka/rpc'
import type { NodeConnection } from '#kafka/rpc'
import { LogError, Throttler } from '#storage/log'
import type { FetchBatches, LogDamage, LogManager, PartitionLog } from '#storage/log'
import { fetchCommitted, repairSources } from './sources.ts'
import type { RepairFetchRange } from './sources.ts'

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
  nextAttemptMs: number
  /** The last failure message, kept so that it is not logged twice in a row. */
  lastWarning: string
}

/** Retries never stop, because a replica that has the range may come back. */
const BACKOFF_MS_MAX = 60_000

export class RepairScheduler {
  readonly counts: RepairCounts = { ranges: 0, bytes: 0, failed: 0 }
  readonly #env: RepairEnv
  readonly #throttler: Throttler
  readonly #jobs = new Map<PartitionLog, RepairJob>()
  #timer: Timer | null = null
  #runningJob: Promise<void> | null = null
  #connection: NodeConnection | null = null
  #isClosed = false

  constructor(env: RepairEnv) {
    this.#env = env
    this.#throttler = new Throttler(env.clock, () =>
      env.settings().get('log.scrub.bytes.per.second'),
    )
    env.logs.onDamage = (log) => this.#enqueue(log)
    for (const log of env.logs.opened()) if (log.damage.length > 0) this.#enqueue(log)
  }

  /** Resolves when the running repair has ended. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#timer?.cancel()
    this.#throttler.stop()
    this.#connection?.close()
    await this.#runningJob
  }

  #enqueue(log: PartitionLog): void {
    const nextAttemptMs = this.#env.clock.monotonicMs()
    const existing = this.#jobs.get(log)
    if (existing === undefined) {
      this.#jobs.set(log, { log, retryCount: 0, nextAttemptMs, lastWarning: '' })
    } else existing.nextAttemptMs = nextAttemptMs
    this.#schedule()
  }

  #schedule(): void {
    this.#timer?.cancel()
    this.#timer = null
    if (this.#isClosed || this.#runningJob !== null) return
    const next = [...this.#jobs.values()].toSorted((a, b) => a.nextAttemptMs - b.nextAttemptMs)[0]
    if (next === undefined) return
    const { clock } = this.#env
    this.#timer = clock.after(Math.max(0, next.nextAttemptMs - clock.monotonicMs()), () => {
      this.#runningJob = this.#runJob(next).then(() => {
        this.#runningJob = null
        this.#schedule()
      })
    })
  }

  async #runJob(job: RepairJob): Promise<void> {
    const { log } = job
    const { clock } = this.#env
    job.nextAttemptMs = Infinity
    for (const damage of log.damage) {
      if (!this.#isClosed) await this.#repairRange(job, damage)
    }
    if (!log.isUsable || log.damage.length === 0) this.#jobs.delete(log)
    // Back off, unless `#enqueue` has scheduled an earlier attempt meanwhile for newly found
    // damage.
    const backoffUntilMs = clock.monotonicMs() + retryDelayMs(job.retryCount++, BACKOFF_MS_MAX)
    job.nextAttemptMs = Math.min(job.nextAttemptMs, backoffUntilMs)
  }

  async #repairRange(job: RepairJob, damage: LogDamage): Promise<void> {
    const { log } = job
    const { cluster, topics } = this.#env.image()
    const topic = topics.byName(log.topic)
    const partition = topic?.partitions[log.partition]
    if (topic === undefined || partition === undefined) return
    const storedLog = this.#env.logs.get(log.topic, log.partition)
    if (storedLog?.openedLog !== log || !storedLog.belongsTo(topic.id)) return
    const problems: string[] = []
    for (const sourceId of repairSources(partition, this.#env.nodeId, (id) =>
      cluster.isAlive(id),
    )) {
      const problem = await this.#repairFrom(sourceId, topic.id, job, damage)
      if (problem === null || this.#isClosed || !log.isUsable) return
      problems.push(`broker ${sourceId}: ${problem}`)
    }
    if (problems.length > 0) this.#recordFailure(job, damage, problems.join('; '))
  }

  /** Returns why the repair from broker `sourceId` failed, or null if nothing is left to repair. */
  async #repairFrom(
    sourceId: number,
    topicId: string,
    job: RepairJob,
    damage: LogDamage,
  ): Promise<string | null> {
    const { log } = job
    try {
      const connection = await this.#env.connectTo(sourceId)
      this.#connection = connection
      const outcome = await log.repair(damage, (offset, maxBytes) =>
        this.#fetch(connection, { topicId, partition: log.partition, offset, maxBytes }),
      )
      // The range is no longer in the log, or a second check has found it valid.
      if (outcome.kind === 'obsolete') return null
      const { offsetEnd, sizeBytes, problem } = outcome
      if (offsetEnd > damage.offset) {
        job.retryCount = 0
        this.#recordSuccess(log, { ...damage, offsetEnd }, sourceId, sizeBytes)
      }
      return problem
    } catch (error) {
      return expectedErrorMessage(error)
    } finally {
      this.#connection?.close()
      this.#connection = null
    }
  }

  async #fetch(connection: NodeConnection, range: RepairFetchRange): ReturnType<FetchBatches> {
    if (!(await this.#throttler.acquire(range.maxBytes)))
      return { problem: 'the node is shutting down' }
    try {
      const timeoutMs = this.#env.settings().get('replica.socket.timeout.ms')
      return await fetchCommitted(connection, range, timeoutMs)
    } catch (error) {
      return { problem: expectedErrorMessage(error) }
    }
  }

  #recordSuccess(log: PartitionLog, damage: LogDamage, sourceId: number, sizeBytes: number): void {
    const { offset, offsetEnd, file, position } = damage
    const name = partitionName(log)
    this.counts.ranges += 1
    this.counts.bytes += sizeBytes
    this.#env.telemetry.log(
      'info',
      'log.repaired',
      `${name}: offsets ${offset} to ${offsetEnd - 1}, which were damaged, are repaired with ${sizeBytes} bytes from broker ${sourceId}`,
      { partition: name, offset, offsetEnd, file, position, bytes: sizeBytes, from: sourceId },
    )
  }

  #recordFailure(job: RepairJob, { offset, offsetEnd }: LogDamage, problems: string): void {
    this.counts.failed += 1
    const name = partitionName(job.log)
    const message = `${name}: offsets ${offset} to ${offsetEnd - 1} are damaged and cannot be repaired now: ${problems}`
    if (job.lastWarning === message) return
    job.lastWarning = message
    const fields = { partition: name, offset, offsetEnd }
    this.#env.telemetry.log('warn', 'log.repair.failed', message, fields)
  }
}

/**
 * Returns the message of an RPC, network or log error. Any other error is a bug, and is rethrown.
 */
export function expectedErrorMessage(error: unknown): string {
  const isExpected =
    error instanceof RpcError || error instanceof NetworkError || error instanceof LogError
  if (!isExpected) throw error
  return error.message
}
