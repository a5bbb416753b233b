/**
 * Takes a broker out of a cluster: cordon, move, wait, unregister. Each round reads the cluster
 * anew and takes the step that follows from it. So a run may end after any request, and the next
 * run goes on from there.
 */
import { formatSize, partitionName, someOf } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { ArgumentError, Backoff, checkError, KafkaError, isRetriable, nullOnError } from '#client'
import type { ClusterClient } from '#client'
import {
  alterReassignments,
  copyOf,
  cordonBroker,
  describeLogDirs,
  endThrottle,
  heldRate,
  holdThrottle,
  isBrokerCordoned,
  listBrokers,
  listReassignments,
  unregisterBroker,
} from '#client/admin'
import type { Reassignment } from '#client/admin'
import { UsageError } from '../failure.ts'
import { copyOfMove } from '../reassign/planner.ts'
import { untilMoved } from '../reassign/wait.ts'
import { isRunning, nextSteps, describeLeavingBroker } from './leaving-broker.ts'
import type { Steps, LeavingBroker } from './leaving-broker.ts'

/** Partitions that move at once. A topic's list of throttled replicas must fit into 32 KiB. */
const MOVES_MAX = 500
/** Lets every broker learn of the last change before the next round asks one of them. */
const PROPAGATION_MS = 500
/** An Apache Kafka broker reports its cordon with a heartbeat, by default every 2 s. */
const CORDON_MS = 3_000
/** How long errors and obstacles may last that a new controller or a restart can cause. */
const PATIENCE_MS = 60_000

/** How a broker answers if its version, or the cluster's metadata.version, knows no cordon. */
const NO_CORDON: readonly number[] = [
  errorCodes.UNSUPPORTED_VERSION,
  errorCodes.INVALID_CONFIG,
  errorCodes.INVALID_REQUEST,
]

export interface DecommissionOptions {
  /** Bytes per second. Null: none, or that of an earlier run. */
  readonly throttle: number | null
  readonly balancesBytes: boolean
  /** How long to wait for somebody to stop the empty broker. */
  readonly stopWaitMs: number
  /** Takes a line of progress. */
  readonly say: (line: string) => void
  readonly signal: AbortSignal
}

/** An `empty` broker still runs, and would register again if it were unregistered. */
export type Ending = 'unregistered' | 'empty' | 'interrupted'

export class Decommission {
  /** How many partitions this run has begun to move. */
  moved = 0
  readonly warnings: string[] = []
  readonly #client: ClusterClient
  readonly #id: number
  readonly #options: DecommissionOptions
  /** No round before this time proves the broker empty. Null until the cordon has been tried. */
  #closedMs: number | null = null
  #hasSetRate = false
  #hasUnregistered = false
  #stopEndMs: number | null = null
  /** The brokers whose rate other moves still need. */
  #keepingRate: readonly number[] = []

  constructor(client: ClusterClient, id: number, options: DecommissionOptions) {
    this.#client = client
    this.#id = id
    this.#options = options
  }

  /** Throws UsageError if the broker cannot be emptied, and KafkaError. */
  async run(): Promise<Ending> {
    const backoff = new Backoff(this.#client, Math.max(PATIENCE_MS, this.#client.timeoutMs))
    let isWaiting = false
    while (!this.#options.signal.aborted) {
      try {
        const ending = await this.#round()
        if (ending !== null) {
          if (this.#keepingRate.length > 0) this.#warn(keptRateText(this.#id, this.#keepingRate))
          return ending
        }
        backoff.reset()
        isWaiting = false
        await this.#client.sleep(PROPAGATION_MS)
      } catch (error) {
        // An obstacle that was not there at the start is most likely a broker that restarts.
        const hasBegun = this.#closedMs !== null || this.#hasUnregistered
        const isObstacle = hasBegun && error instanceof UsageError
        if (isObstacle && !isWaiting)
          this.#options.say(`waiting for this to pass: ${error.message}`)
        isWaiting ||= isObstacle
        if ((isObstacle || isRetriable(error)) && (await backoff.wait())) continue
        await nullOnError(this.#endIdleThrottle(), () => {})
        throw error
      }
    }
    return 'interrupted'
  }

  #warn(warning: string): void {
    this.warnings.push(warning)
    this.#options.say(warning)
  }

  /** After a failure, the throttle stays only for moves that go on. */
  async #endIdleThrottle(): Promise<void> {
    const moving = await listReassignments(this.#client)
    if (!moving.some(({ replicas }) => replicas.includes(this.#id)))
      await endThrottle(this.#client, this.#id)
  }

  /** Takes one step. Returns null if another round must look at the result. */
  async #round(): Promise<Ending | null> {
    const beganMs = this.#client.nowMs()
    const found = await describeLeavingBroker(this.#client, this.#id, this.#options.balancesBytes)
    const steps = nextSteps(found)
    const isGone = this.#hasUnregistered && found.broker === undefined
    // A dead broker cannot be cordoned. It gets new replicas until it is unregistered.
    if (this.#closedMs === null && !isGone)
      return isRunning(found) ? this.#cordon() : this.#unregister()
    if (steps.underway.length + steps.moves.length > 0) return this.#move(found, steps)
    this.#keepingRate = await endThrottle(this.#client, this.#id)
    if (!isRunning(found)) return isGone ? 'unregistered' : this.#unregister()
    if (beganMs < (this.#closedMs ?? 0)) return null
    await this.#checkDisks()
    return this.#awaitStop()
  }

  async #cordon(): Promise<null> {
    try {
      await cordonBroker(this.#client, this.#id)
      this.#closedMs = this.#client.nowMs() + CORDON_MS
      this.#options.say(`broker ${this.#id} is cordoned: it gets no new replicas`)
    } catch (error) {
      // It has gone down since the round read the cluster.
      if (error instanceof ArgumentError) return null
      if (!(error instanceof KafkaError && NO_CORDON.includes(error.errorCode))) throw error
      this.#warn(`${error.message}; new topics can land on it until it is unregistered`)
      this.#closedMs = this.#client.nowMs()
    }
    return null
  }

  async #move(found: LeavingBroker, { underway, moves: all }: Steps): Promise<null> {
    const [client, id, { throttle, say, signal }] = [this.#client, this.#id, this.#options]
    const moves = all.slice(0, Math.max(MOVES_MAX - underway.length, 0))
    // Once our rate is set, `reassign throttle` may change it, and later rounds keep to that.
    const rate = (this.#hasSetRate ? null : throttle) ?? (await heldRate(client, id)) ?? throttle
    if (rate !== null) {
      await holdThrottle(client, id, [...underway.map(copyOf), ...moves.map(copyOfMove)], rate)
      this.#hasSetRate = true
    }
    // A broker that lags behind the controller shows the old and the new replicas of a finished
    // move together. A plan made from that would add a replica.
    const answers = await alterReassignments(client, moves, { keepsFactor: true })
    this.moved += answers.filter(({ errorCode }) => errorCode === errorCodes.NONE).length
    for (const it of answers) {
      const isOutdated = it.errorCode === errorCodes.INVALID_REPLICATION_FACTOR
      const errorCode = isOutdated ? errorCodes.REPLICA_NOT_AVAILABLE : it.errorCode
      checkError(errorCode, `move ${partitionName(it)}`, it.errorMessage)
    }
    const partitions = [...underway, ...moves]
    const leftBytes = found.held.reduce(
      (sum, it) => sum + (found.sizes.get(partitionName(it)) ?? 0),
      0,
    )
    const pace = rate === null ? '' : `, at most ${formatSize(rate)}/s for each broker`
    say(
      `broker ${id} has ${found.held.length} replicas (${formatSize(leftBytes)}); moving ${partitions.length}${pace}`,
    )
    await untilMoved(client, { partitions, logDirMoves: [], waitMs: Infinity, say, signal })
    return null
  }

  /** The list of topics leaves out those that the user may not describe. The broker's disks do not. */
  async #checkDisks(): Promise<void> {
    const dirs = await describeLogDirs(this.#client, this.#id)
    const names = dirs.flatMap(({ replicas }) => replicas.map(partitionName))
    if (names.length === 0) return
    throw new KafkaError(
      errorCodes.UNKNOWN_TOPIC_OR_PARTITION,
      `empty broker ${this.#id}`,
      `it holds ${someOf(names)}, which the cluster does not show there; you need DESCRIBE on all topics`,
    )
  }

  async #awaitStop(): Promise<Ending | null> {
    const [client, { stopWaitMs, say, signal }] = [this.#client, this.#options]
    if (this.#stopEndMs === null && stopWaitMs > 0)
      say(`broker ${this.#id} is empty; waiting until it is stopped`)
    this.#stopEndMs ??= client.nowMs() + stopWaitMs
    while (client.nowMs() < this.#stopEndMs && !signal.aborted) {
      const brokers = await listBrokers(client)
      if (!brokers.some(({ id, isFenced }) => id === this.#id && !isFenced)) return null
      await client.sleep(PROPAGATION_MS)
    }
    return signal.aborted ? 'interrupted' : 'empty'
  }

  /** Older clusters do not list a broker that is down, so this is tried even if it seems gone. */
  async #unregister(): Promise<null> {
    try {
      await unregisterBroker(this.#client, this.#id)
    } catch (error) {
      const isUnknown =
        error instanceof KafkaError && error.errorCode === errorCodes.BROKER_ID_NOT_REGISTERED
      if (!isUnknown) throw error
    }
    this.#hasUnregistered = true
    return null
  }
}

function keptRateText(id: number, brokerIds: readonly number[]): string {
  return `the rate stays on broker ${brokerIds.join(', ')}, because other replicas are moving there; afterwards, this puts the former one back: highwater broker decommission ${id} --cancel`
}

/**
 * Cancels all moves away from the broker, whoever began them, and ends its throttle. Returns how
 * many it has cancelled. Throws KafkaError, and UsageError if nothing shows a decommission.
 */
export async function cancelDecommission(
  client: ClusterClient,
  id: number,
  say: (line: string) => void,
): Promise<number> {
  const changes = (await movesToCancel(client, id)).map((it) => ({ ...it, replicas: null }))
  const answers = (await alterReassignments(client, changes)).filter(
    ({ errorCode }) => errorCode !== errorCodes.NO_REASSIGNMENT_IN_PROGRESS,
  )
  for (const it of answers)
    checkError(it.errorCode, `cancel the move of ${partitionName(it)}`, it.errorMessage)
  const keepingRate = await endThrottle(client, id)
  if (keepingRate.length > 0) say(keptRateText(id, keepingRate))
  return answers.length
}

/** The moves that {@link cancelDecommission} would cancel. It throws the same errors. */
export async function movesToCancel(client: ClusterClient, id: number): Promise<Reassignment[]> {
  if (await isInService(client, id)) {
    throw new UsageError(
      `Cannot cancel the decommission of broker ${id}: it is up, is not cordoned, and has no throttle of one. To cancel moves: highwater reassign cancel`,
    )
  }
  return (await listReassignments(client)).filter(({ removing }) => removing.includes(id))
}

async function isInService(client: ClusterClient, id: number): Promise<boolean> {
  const isUp = (await listBrokers(client)).some((it) => it.id === id && !it.isFenced)
  if (!isUp || (await heldRate(client, id)) !== null) return false
  return !isBrokerCordoned(await describeLogDirs(client, id, []))
}
