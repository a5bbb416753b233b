/**
 * Repairs damaged logs of this node with what other replicas have: one range at a time, at the rate of the scrub, which finds most of them. What the bytes must be
 * like is the log's business (log/damage/repair.ts).
 */
import { NetworkError } from '../../io/index.ts'
import type { Clock, Telemetry, Timer } from '../../io/index.ts'
import { LogError, Pacer } from '../../log/index.ts'
import type { FetchBatches, LogDamage, LogManager, PartitionLog } from '../../log/index.ts'
import type { BrokerSettings, MetadataImage } from '../../metadata/index.ts'
import { RpcError } from '../../rpc/index.ts'
import type { NodeConnection } from '../../rpc/index.ts'
import { Backoff } from '../backoff.ts'
import { fetchCommitted } from './committed-batches.ts'
import type { BatchesWanted } from './committed-batches.ts'
import { repairSources } from './repair-sources.ts'

export interface RepairEnv {
  readonly nodeId: number
  readonly logs: LogManager
  readonly clock: Clock
  readonly telemetry: Telemetry
  image(): MetadataImage
  settings(): BrokerSettings
  /** A connection of the caller's own to another broker. Rejects with NetworkError or RpcError. */
  connectTo(brokerId: number): Promise<NodeConnection>
}

/** Figures of this process. */
export interface RepairCounts {
  ranges: number
  bytes: number
  /** Attempts after which a range was still damaged. */
  failed: number
}

interface Patient {
  readonly log: PartitionLog
  readonly backoff: Backoff
  dueMs: number
  /** What was told last of a range that nobody could repair: the same is not told again. */
  told: string
}

/** Nobody has the range now: some replica that does may come back. */
const BACKOFF_MS_MAX = 60_000

export class Repairs {
  readonly counts: RepairCounts = { ranges: 0, bytes: 0, failed: 0 }
  readonly #env: RepairEnv
  readonly #pacer: Pacer
  readonly #patients = new Map<PartitionLog, Patient>()
  #timer: Timer | null = null
  #work: Promise<void> | null = null
  #connection: NodeConnection | null = null
  #isClosed = false

  constructor(env: RepairEnv) {
    this.#env = env
    this.#pacer = new Pacer(env.clock, () => env.settings().get('log.scrub.bytes.per.second'))
    env.logs.onDamage = (log) => this.#note(log)
    for (const log of env.logs.opened()) if (log.damage.length > 0) this.#note(log)
  }

  /** Resolves when nothing of it touches a log any more. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#timer?.cancel()
    this.#pacer.stop()
    this.#connection?.close()
    await this.#work
  }

  #note(log: PartitionLog): void {
    const dueMs = this.#env.clock.monotonicMs()
    const known = this.#patients.get(log)
    if (known === undefined) {
      this.#patients.set(log, { log, backoff: new Backoff(), dueMs, told: '' })
    } else known.dueMs = dueMs
    this.#schedule()
  }

  #schedule(): void {
    this.#timer?.cancel()
    this.#timer = null
    if (this.#isClosed || this.#work !== null) return
    const next = [...this.#patients.values()].toSorted((a, b) => a.dueMs - b.dueMs)[0]
    if (next === undefined) return
    const { clock } = this.#env
    this.#timer = clock.after(Math.max(0, next.dueMs - clock.monotonicMs()), () => {
      this.#work = this.#treat(next).then(() => {
        this.#work = null
        this.#schedule()
      })
    })
  }

  async #treat(patient: Patient): Promise<void> {
    const { log, backoff } = patient
    const { clock } = this.#env
    patient.dueMs = Infinity
    for (const damage of log.damage) {
      if (!this.#isClosed) await this.#repair(patient, damage)
    }
    if (!log.isUsable || log.damage.length === 0) this.#patients.delete(log)
    // Unless there is new damage by now.
    const nextMs = clock.monotonicMs() + backoff.next(BACKOFF_MS_MAX)
    patient.dueMs = Math.min(patient.dueMs, nextMs)
  }

  async #repair(patient: Patient, damage: LogDamage): Promise<void> {
    const { log } = patient
    const { cluster, topics } = this.#env.image()
    const topic = topics.byName(log.topic)
    const partition = topic?.partitions[log.partition]
    if (topic === undefined || partition === undefined) return
    const stored = this.#env.logs.get(log.topic, log.partition)
    if (stored?.opened !== log || !stored.belongsTo(topic.id)) return
    const problems: string[] = []
    for (const source of repairSources(partition, this.#env.nodeId, (id) => cluster.isAlive(id))) {
      const problem = await this.#repairFrom(source, topic.id, patient, damage)
      if (problem === null || this.#isClosed || !log.isUsable) return
      problems.push(`broker ${source}: ${problem}`)
    }
    if (problems.length > 0) this.#failed(patient, damage, problems.join('; '))
  }

  /** Why it could not be repaired from there; null when there is nothing left to repair. */
  async #repairFrom(
    source: number,
    topicId: string,
    { log, backoff }: Patient,
    damage: LogDamage,
  ): Promise<string | null> {
    try {
      const connection = await this.#env.connectTo(source)
      this.#connection = connection
      const outcome = await log.repair(damage, (offset, maxBytes) =>
        this.#fetch(connection, { topicId, partition: log.partition, offset, maxBytes }),
      )
      if (outcome.kind === 'gone') return null
      const { offsetEnd, sizeBytes, problem } = outcome
      if (offsetEnd > damage.offset) {
        backoff.reset()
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
    const name = nameOf(log)
    this.counts.ranges += 1
    this.counts.bytes += sizeBytes
    this.#env.telemetry.log(
      'info',
      'log.repaired',
      `${name}: offsets ${offset} to ${offsetEnd - 1}, which were damaged, are repaired with ${sizeBytes} bytes from broker ${source}`,
      { partition: name, offset, offsetEnd, file, position, bytes: sizeBytes, from: source },
    )
  }

  #failed(patient: Patient, { offset, offsetEnd }: LogDamage, problems: string): void {
    this.counts.failed += 1
    const name = nameOf(patient.log)
    const message = `${name}: offsets ${offset} to ${offsetEnd - 1} are damaged and cannot be repaired now: ${problems}`
    if (patient.told === message) return
    patient.told = message
    const fields = { partition: name, offset, offsetEnd }
    this.#env.telemetry.log('warn', 'log.repair.failed', message, fields)
  }
}

/** Of an operating error; others are thrown. */
function problemOf(error: unknown): string {
  const isExpected =
    error instanceof RpcError || error instanceof NetworkError || error instanceof LogError
  if (!isExpected) throw error
  return error.message
}

function nameOf({ topic, partition }: PartitionLog): string {
  return `${topic}-${partition}`
}
