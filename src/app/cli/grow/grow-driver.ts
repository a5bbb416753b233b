/**
 * Takes the steps of a {@link GrowthPlan}. Each round reads the cluster again and takes the first
 * step that is left. So a run may end after any request, and the next run goes on from there.
 */
import { formatSize, partitionName, slices, someOf } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { Backoff, checkError, KafkaError, isRetriable } from '#client'
import type { ClusterClient } from '#client'
import {
  addVoter,
  alterConfigs,
  alterReassignments,
  alterTopicConfigs,
  copyOf,
  endThrottle,
  GROWING,
  heldRate,
  holdThrottle,
  removeVoter,
} from '#client/admin'
import { UsageError } from '../failure.ts'
import { copyBytesOf, copyOfMove } from '../reassign/planner.ts'
import { untilMoved } from '../reassign/wait.ts'
import { fetchClusterState } from './cluster-state.ts'
import type { ClusterState } from './cluster-state.ts'
import { planGrowth } from './plan.ts'
import type { GrowthPlan, NewVoter, SettingChange } from './plan.ts'

/** Partitions that move at once. A topic's list of throttled replicas must fit into 32 KiB. */
const MOVES_MAX = 500
const TOPICS_PER_REQUEST = 500
/** Lets every broker learn of the last change before the next round asks one of them. */
const PROPAGATION_MS = 500
const CATCH_UP_POLL_MS = 2_000
/** How long errors and obstacles may last that a new controller or a restart can cause. */
const PATIENCE_MS = 60_000
/** A node that replaces its lost vote, or a second run, has made the same change a moment earlier. */
const OVERTAKEN: readonly number[] = [errorCodes.DUPLICATE_VOTER, errorCodes.VOTER_NOT_FOUND]

export interface GrowOptions {
  /** Bytes per second. Null: none, or that of an earlier run. */
  readonly throttle: number | null
  /** Takes a line of progress. */
  readonly say: (line: string) => void
  readonly signal: AbortSignal
}

export class Growth {
  readonly #client: ClusterClient
  readonly #options: GrowOptions
  #hasSetRate = false
  #lastLine = ''

  constructor(client: ClusterClient, options: GrowOptions) {
    this.#client = client
    this.#options = options
  }

  /**
   * Resolves with the state that leaves nothing to do, or with null if it was interrupted. Throws
   * UsageError if an obstacle does not pass, and KafkaError.
   */
  async run(): Promise<ClusterState | null> {
    const client = this.#client
    const backoff = new Backoff(client, Math.max(PATIENCE_MS, client.timeoutMs))
    while (!this.#options.signal.aborted) {
      try {
        const found = await fetchClusterState(client)
        if (!(await this.#step(found, planGrowth(found)))) return found
        backoff.reset()
        await client.sleep(PROPAGATION_MS)
      } catch (error) {
        // The command has checked for obstacles at its start, so this is most likely a restart.
        const isObstacle = error instanceof UsageError
        if (isObstacle) this.#say(`waiting for this to pass: ${error.message}`)
        const isOvertaken = error instanceof KafkaError && OVERTAKEN.includes(error.errorCode)
        if (!(isObstacle || isOvertaken || isRetriable(error)) || !(await backoff.wait()))
          throw error
      }
    }
    return null
  }

  #say(line: string): void {
    if (line !== this.#lastLine) this.#options.say(line)
    this.#lastLine = line
  }

  /** Returns false if no step was left. */
  async #step(found: ClusterState, plan: GrowthPlan): Promise<boolean> {
    const { defaults, voters, moves, underway, catchingUp, minimums } = plan
    if (defaults.length > 0) {
      await this.#configure(defaults)
      this.#say('new topics get three replicas')
    } else if (voters.length > 0) {
      // Without a pause, because a quorum of two stops when either of them fails.
      for (const voter of voters) await this.#addVoter(voter)
    } else if (moves.length + underway.length > 0) {
      await this.#move(found, plan)
    } else if (catchingUp.length > 0) {
      this.#say(`waiting for ${catchingUp.length} partitions to catch up: ${someOf(catchingUp)}`)
      await this.#client.sleep(CATCH_UP_POLL_MS)
    } else if (minimums.length > 0) {
      await this.#configure(minimums)
      this.#say('writes with acks=all need two replicas in sync')
    } else {
      const keeping = await endThrottle(this.#client, GROWING)
      if (keeping.length > 0)
        this.#say(`other moves need the throttle of broker ${keeping.join(', ')}: run this again`)
      return false
    }
    return true
  }

  async #configure(changes: readonly SettingChange[]): Promise<void> {
    const ofBrokers = changes.filter(({ target }) => target.kind === 'broker')
    // One request for each target, so that a factor and its minimum change together.
    for (const [name, same] of Map.groupBy(ofBrokers, ({ target }) => target.name))
      await alterConfigs(this.#client, { kind: 'broker', name }, same, false)
    const ofTopics = changes
      .filter(({ target }) => target.kind === 'topic')
      .map((it) => ({ target: it.target, changes: [it] }))
    for (const some of slices(ofTopics, TOPICS_PER_REQUEST))
      await alterTopicConfigs(this.#client, some)
  }

  async #addVoter({ id, directoryId, endpoints, replaces }: NewVoter): Promise<void> {
    if (replaces !== null) await removeVoter(this.#client, { id, directoryId: replaces })
    await addVoter(this.#client, { id, directoryId }, endpoints)
    this.#say(`node ${id} votes`)
  }

  async #move({ sizes }: ClusterState, { underway, moves: all }: GrowthPlan): Promise<void> {
    const [client, { throttle, say, signal }] = [this.#client, this.#options]
    const moves = all.slice(0, Math.max(MOVES_MAX - underway.length, 0))
    // Once our rate is set, `reassign throttle` may change it, and later rounds keep to that.
    const rate =
      (this.#hasSetRate ? null : throttle) ?? (await heldRate(client, GROWING)) ?? throttle
    if (rate !== null) {
      await holdThrottle(client, GROWING, [...underway.map(copyOf), ...moves.map(copyOfMove)], rate)
      this.#hasSetRate = true
    }
    for (const it of await alterReassignments(client, moves))
      checkError(it.errorCode, `copy ${partitionName(it)}`, it.errorMessage)
    const partitions = [...underway, ...moves]
    const pace = rate === null ? '' : `, at most ${formatSize(rate)}/s for each broker`
    const size = moves.length === 0 ? '' : ` (${formatSize(copyBytesOf(moves, sizes))})`
    this.#say(
      `copying ${partitions.length} of ${underway.length + all.length} partitions${size}${pace}`,
    )
    await untilMoved(client, { partitions, logDirMoves: [], waitMs: Infinity, say, signal })
  }
}
