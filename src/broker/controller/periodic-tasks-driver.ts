/**
 * Periodic tasks of the active controller: session expiry, elections, replicas of internal topics
 * and no-op records (PeriodicTaskControlManager in Apache Kafka).
 */
import { contain, LogLimiter } from '#foundation/io'
import type { Clock, Timer } from '#foundation/io'
import { metadataRecord } from '#kafka/metadata'
import type { BrokerImage, BrokerSettings, MetadataImage, MetadataRecord } from '#kafka/metadata'
import type { BrokerProcess } from '#broker/liveness'
import { QuorumError } from '#broker/quorum'
import type { ActiveController, ControllerDeps, Operation } from './active-controller-driver.ts'
import { fenceTogether } from './brokers/fencing.ts'
import type { DeadBrokers } from './brokers/sessions.ts'
import type { Decision } from './decision.ts'
import {
  electMissingLeaders,
  electPreferredLeaders,
  electUncleanLeaders,
} from './partitions/elect-leaders.ts'
import { addInternalReplicas } from './topics/internal-replicas.ts'

type RecordsFor = (
  image: MetadataImage,
  settings: BrokerSettings,
  brokers: readonly BrokerImage[],
) => Iterable<MetadataRecord>

const CONTROLLER = 'the controller'
/** A predecessor that has been only paused gets this long to be heard. */
const FIRST_CHECK_MS = 100
const FENCE_RETRY_MS = 1_000
const MISSING_LEADERS_MS = 5_000
const INTERNAL_REPLICAS_MS = 1_000

export class PeriodicTasks {
  readonly #clock: Clock
  readonly #log: LogLimiter
  readonly #active: ActiveController
  readonly #hasOthers: () => boolean
  readonly #timers = new Set<Timer>()
  /** Resolves when the roll call, if there is one, has ended. */
  readonly rollCallEnded: Promise<void>
  readonly #endRollCall: () => void
  #isStopped = false

  /** @param hasOthers the quorum has other voters than this node */
  constructor(
    { clock, telemetry }: ControllerDeps,
    active: ActiveController,
    settings: BrokerSettings,
    hasOthers: () => boolean,
  ) {
    this.#clock = clock
    this.#log = new LogLimiter(telemetry, clock)
    this.#active = active
    this.#hasOthers = hasOthers
    const { promise, resolve } = Promise.withResolvers<void>()
    this.rollCallEnded = promise
    this.#endRollCall = resolve
    this.#after(FIRST_CHECK_MS, () => this.#checkSessions())
    const idleMs = settings.get('metadata.max.idle.interval.ms')
    if (idleMs > 0) this.#every(idleMs, () => this.#appendNoOpIfIdle(idleMs))
    if (settings.get('auto.leader.rebalance.enable')) {
      const intervalMs = settings.get('leader.imbalance.check.interval.seconds') * 1000
      this.#every(intervalMs, () => this.#elect('preferred elections', electPreferredLeaders))
    }
    const uncleanMs = settings.get('unclean.leader.election.interval.ms')
    this.#every(uncleanMs, () => this.#elect('unclean elections', electUncleanLeaders))
  }

  /**
   * Call after activation. Once the roll call has ended, interrupted elections are completed
   * periodically, and internal topics get their missing replicas.
   */
  begin(): void {
    this.fence(null)
    void this.rollCallEnded.then(() => {
      this.#electMissing()
      this.#every(INTERNAL_REPLICAS_MS, () => this.#addInternalReplicas())
    })
  }

  #checkSessions(): void {
    const { deaths, againInMs } = this.#active.sessions.expire()
    this.#after(againInMs, () => this.#checkSessions())
    this.fence(deaths)
  }

  #electMissing(): void {
    if (this.#isStopped) return
    this.#elect('elections that were cut short', electMissingLeaders)
    this.#after(MISSING_LEADERS_MS, () => this.#electMissing())
  }

  #addInternalReplicas(): void {
    this.#run({
      name: 'adding replicas to internal topics',
      decide: (image, { broker }) => ({
        records: addInternalReplicas(image, broker),
        response: undefined,
      }),
      // The next interval retries.
      refuse: () => undefined,
    })
  }

  stop(): void {
    this.#isStopped = true
    for (const timer of this.#timers) timer.cancel()
    this.#timers.clear()
    this.#endRollCall()
  }

  /** Fences the brokers that {@link BrokerSessions} found dead, unless already fenced or unregistered. */
  fence(deaths: DeadBrokers | null): void {
    if (deaths !== null) {
      const { dead, why, returned } = deaths
      const ids = dead.map(({ id }) => id).join(', ')
      this.#fence(`fencing broker ${ids}, ${why},`, dead, (image, settings, brokers) =>
        fenceTogether(image, settings, brokers, returned),
      )
    }
    if (!this.#active.sessions.hasRollCall) this.#endRollCall()
  }

  /**
   * Retries while the disk is full, because nothing else would trigger the fencing again. Skips
   * brokers that have sent a heartbeat meanwhile.
   */
  #fence(name: string, dead: readonly BrokerProcess[], recordsFor: RecordsFor): void {
    const { sessions } = this.#active
    this.#run({
      name,
      decide: (image, { broker: settings }) => {
        const brokers = dead.flatMap(({ id, epoch }) => {
          const broker = image.cluster.broker(id)
          const isToFence =
            broker?.epoch === epoch && !broker.fenced && !sessions.isInSession(id, epoch)
          return isToFence ? [broker] : []
        })
        const records = [...recordsFor(image, settings, brokers)]
        return { records, response: undefined, divisible: true }
      },
      refuse: () => this.#after(FENCE_RETRY_MS, () => this.#fence(name, dead, recordsFor)),
    })
  }

  /** Call this after each heartbeat: it may report the flush that a reassignment waits for. */
  completeRemovals(): void {
    const { removals, sessions } = this.#active
    if (removals.isEmpty) return
    this.#run({
      name: 'completing reassignments',
      decide: (image, { broker }) => {
        const records = removals.completions(image, broker, (id) => sessions.metadataOffset(id))
        return { records, response: undefined, divisible: true }
      },
      // The next heartbeat retries.
      refuse: () => undefined,
    })
  }

  /**
   * Appends a no-op record when idle, so that followers and observers can see that they keep up. A
   * single voter skips this.
   */
  #appendNoOpIfIdle(idleMs: number): void {
    const isIdle = this.#clock.monotonicMs() - this.#active.lastWriteMs >= idleMs
    if (!isIdle || !this.#hasOthers()) return
    const decision = { records: [metadataRecord('noOp', {})], response: undefined }
    this.#run({ name: null, decide: () => decision, refuse: () => undefined })
  }

  #elect(
    name: string,
    decide: (...args: Parameters<typeof electPreferredLeaders>) => Decision<boolean>,
  ): void {
    this.#run({
      name,
      decide,
      // The next interval retries.
      refuse: () => false,
      appended: ({ response: mayBeMore }) => {
        if (mayBeMore) this.#after(0, () => this.#elect(name, decide))
      },
    })
  }

  /**
   * A decision that throws has changed nothing, so the controller goes on. Any other controller
   * would decide the same on the same metadata, so ending the node would only end the next one too.
   */
  #run<T>(operation: Omit<Operation<T>, 'principal'>): void {
    contain(this.#log, `the controller's work (${operation.name ?? 'a no-op record'})`, () =>
      this.#active.run({ ...operation, principal: CONTROLLER }).catch((error: unknown) => {
        // A failed quorum reports that itself.
        if (!(error instanceof QuorumError)) throw error
      }),
    )
  }

  #every(intervalMs: number, task: () => void): void {
    this.#after(intervalMs, () => {
      this.#every(intervalMs, task)
      task()
    })
  }

  #after(delayMs: number, task: () => void): void {
    if (this.#isStopped) return
    const timer = this.#clock.after(delayMs, () => {
      this.#timers.delete(timer)
      task()
    })
    this.#timers.add(timer)
  }
}
