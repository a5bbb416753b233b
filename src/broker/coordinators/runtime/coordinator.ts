/**
 * The generic part of every coordinator: starts a shard for each partition of the coordinator's
 * topic that this node leads, stops it when the leadership ends, and routes requests to the shards.
 */
import { partitionName } from '#foundation/base'
import { TimeSliceScheduler } from '#foundation/io'
import { coordinatorPartition } from '#kafka/metadata'
import type { CoordinatorTopic } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import type { Counted, Decide, KnownTopic, Machine, Step, TopicsView } from './machine.ts'
import { Shard } from './shard-driver.ts'
import type { Outcome, ShardOptions, ShardPhase } from './shard-driver.ts'
import type { ShardLog } from './shard-log.ts'

/** All that tells one coordinator from another. */
export interface Descriptor<S extends Step> {
  readonly topic: CoordinatorTopic
  readonly machine: Machine<S>
  /** Does the work that a step has asked for with {@link Step.emit}. */
  onEmitted?(message: S['emitted'][number], shard: Shard<S>): void
}

/** What every coordinator needs from its node. */
export interface CoordinatorOptions extends Omit<ShardOptions, 'name' | 'epoch' | 'count'> {
  /** How many partitions the coordinator's topic has, or will have when it is created. */
  partitionCount(): number
  /** The log of a partition that this node leads in `epoch`. */
  openLog(partition: number, epoch: number): ShardLog
  /** The topics of the newest metadata. */
  topics(): TopicsView
}

/** The part of a coordinator that does not depend on its machine, for loops over all of them. */
export type AnyCoordinator = Pick<
  Coordinator<Step>,
  | 'topic'
  | 'partitionFor'
  | 'isLeadershipUnconfirmed'
  | 'onElected'
  | 'onResigned'
  | 'onTopicsDeleted'
  | 'checkInvariants'
  | 'close'
>

/**
 * Keeps one shard for each partition of the coordinator's topic that this node leads. Starts and
 * stops them as leadership changes, and routes each request to the shard of its key.
 */
export class Coordinator<S extends Step, Options extends CoordinatorOptions = CoordinatorOptions> {
  readonly topic: CoordinatorTopic
  readonly options: Options
  readonly #descriptor: Descriptor<S>
  readonly #shards = new Map<number, Shard<S>>()
  /** Spreads the loading of many shards over several turns of the event loop. */
  readonly #loads: TimeSliceScheduler
  readonly #totals = new Map<Counted, number>()
  #isClosed = false

  constructor(descriptor: Descriptor<S>, options: Options) {
    this.topic = descriptor.topic
    this.options = options
    this.#descriptor = descriptor
    this.#loads = new TimeSliceScheduler(options.clock, 'urgent')
  }

  /**
   * Serves a request from the coordinator's table, such as `groupRequests`. Failures are part of
   * the answer: NOT_COORDINATOR if another node may coordinate the key, and
   * COORDINATOR_LOAD_IN_PROGRESS if its partition takes long to load. Requests for one key are
   * decided in call order.
   */
  submit<Arguments extends unknown[], Answer>(
    request: (coordinator: Coordinator<S, Options>, ...args: Arguments) => Promise<Answer>,
    ...args: NoInfer<Arguments>
  ): Promise<Answer> {
    return request(this, ...args)
  }

  /** Decides a request on the shard of `key`. See {@link Shard.handle}. */
  handle<Answer>(
    key: string,
    decide: Decide<S, Answer>,
    holdMsMax?: number,
  ): Promise<Outcome<Answer>> {
    return this.#handleIn(this.partitionFor(key), decide, holdMsMax)
  }

  /**
   * Decides a request about many keys, with one step for each shard. Returns a result for each key,
   * in the order of `keys`, once the steps are committed.
   *
   * @param refuse the results for the keys of a shard that has failed, in their order
   */
  async handleEach<Result>(
    keys: readonly string[],
    decide: (step: S, key: string) => Result,
    refuse: (keys: string[], errorCode: number) => readonly Result[],
  ): Promise<Result[]> {
    const results: Result[] = []
    const byShard = Map.groupBy(keys.entries(), ([, key]) => this.partitionFor(key))
    const handled = Array.from(byShard, async ([partition, entries]) => {
      const own = entries.map(([, key]) => key)
      const outcome = await this.#handleIn<readonly Result[]>(partition, (step, request) => {
        const decided = own.map((key) => decide(step, key))
        step.answerWhenCommitted(request, decided)
      })
      const ofShard = outcome.ok ? outcome.response : refuse(own, outcome.errorCode)
      for (const [at, [index]] of entries.entries()) results[index] = ofShard[at] as Result
    })
    await Promise.all(handled)
    return results
  }

  /**
   * Collects items from all shards. Fails if the list could lack something that no other node
   * lists, for example while a shard is loading.
   *
   * @param isEmpty a shard with such a state is not asked: there may be thousands
   */
  async list<Item>(
    itemsOf: (step: S) => readonly Item[],
    isEmpty: (state: S['state']) => boolean = () => false,
  ): Promise<Outcome<Item[]>> {
    const shards = [...this.#shards.values()]
    if (this.#isClosed || shards.some((shard) => shard.isInDoubt)) {
      return { ok: false, errorCode: errorCodes.COORDINATOR_NOT_AVAILABLE }
    }
    const decide: Decide<S, readonly Item[]> = (step, request) =>
      step.answerWhenCommitted(request, itemsOf(step))
    const asked = shards.filter(({ state }) => state === null || !isEmpty(state))
    const outcomes = await Promise.all(asked.map((shard) => shard.handle(decide)))
    for (const outcome of outcomes) {
      if (!outcome.ok && outcome.errorCode !== errorCodes.NOT_COORDINATOR) return outcome
    }
    return { ok: true, response: outcomes.flatMap((one) => (one.ok ? one.response : [])) }
  }

  /** See {@link Shard.appendMarker}. */
  async appendMarker(partition: number, batch: Buffer): Promise<number> {
    return this.#shards.get(partition)?.appendMarker(batch) ?? errorCodes.NOT_COORDINATOR
  }

  /** The partition whose leader coordinates `key`: a group id or a transactional id. */
  partitionFor(key: string): number {
    return coordinatorPartition(key, this.options.partitionCount())
  }

  /** True if this node has the shard of `key`, but may have been replaced as its coordinator. */
  isLeadershipUnconfirmed(key: string): boolean {
    return this.#shards.get(this.partitionFor(key))?.isInDoubt ?? false
  }

  /** True while requests wait for the shard of `key` to load, or without a key for any shard. */
  isLoading(key?: string): boolean {
    if (key !== undefined) return this.#shards.get(this.partitionFor(key))?.isLoading ?? false
    return [...this.#shards.values()].some((shard) => shard.isLoading)
  }

  /** The phase of the partition's shard, or null if this node does not lead the partition. */
  phaseOf(partition: number): ShardPhase | null {
    return this.#shards.get(partition)?.phase ?? null
  }

  /** The sum of {@link Step.count} since the node started, also of shards that it has given up. */
  totalOf(what: Counted): number {
    return this.#totals.get(what) ?? 0
  }

  /** The states of the active shards, for metrics. Callers must not change them. */
  states(): Array<S['state']> {
    return Array.from(this.#shards.values(), ({ state }) => state).filter((one) => one !== null)
  }

  /** Like {@link states}, without the shards that another node may have taken over. */
  confirmedShardStates(): Array<S['state']> {
    return [...this.#shards.values()].flatMap((shard) =>
      shard.state === null || shard.isInDoubt ? [] : [shard.state],
    )
  }

  /** The one of {@link confirmedShardStates} that `key` belongs to, if this node has it. */
  shardStateIfConfirmedLeader(key: string): S['state'] | null {
    const shard = this.#shards.get(this.partitionFor(key))
    return shard === undefined || shard.isInDoubt ? null : shard.state
  }

  /**
   * Starts a shard for a partition that this node now leads. Ignores an older epoch, and also the
   * current epoch unless its shard has failed.
   */
  onElected(partition: number, epoch: number): void {
    const current = this.#shards.get(partition)
    if (this.#isClosed || (current?.epoch ?? -1) > epoch) return
    if (current?.epoch === epoch && current.phase !== 'failed') return
    current?.resign()
    const { clock, telemetry, codec, commitTimeoutMs } = this.options
    const name = partitionName(this.topic.name, partition)
    const log = this.options.openLog(partition, epoch)
    const count = (what: Counted): void => void this.#totals.set(what, this.totalOf(what) + 1)
    const options = { name, epoch, commitTimeoutMs, codec, clock, telemetry, count }
    const shard: Shard<S> = new Shard(this.#descriptor.machine, log, options, (message) =>
      this.#descriptor.onEmitted?.(message, shard),
    )
    this.#shards.set(partition, shard)
    this.#loads.do(() => void shard.load())
  }

  /** Stops the partition's shard. Its waiting requests fail with NOT_COORDINATOR. */
  onResigned(partition: number): void {
    this.#shards.get(partition)?.resign()
    this.#shards.delete(partition)
  }

  onTopicsDeleted(deleted: readonly KnownTopic[]): void {
    const { machine } = this.#descriptor
    const topics = deleted.filter(({ name }) => name !== this.topic.name)
    if (topics.length === 0 || machine.topicsDeleted === undefined) return
    for (const shard of this.#shards.values()) {
      shard.tell((step) => machine.topicsDeleted?.(step, topics))
    }
  }

  /** The costly checks, which the simulator runs after each of its steps. */
  checkInvariants(): void {
    for (const shard of this.#shards.values()) shard.checkInvariants()
  }

  /** Stops all shards permanently. Later requests fail with COORDINATOR_NOT_AVAILABLE. */
  close(): void {
    this.#isClosed = true
    for (const partition of this.#shards.keys()) this.onResigned(partition)
  }

  #handleIn<Answer>(
    partition: number,
    decide: Decide<S, Answer>,
    holdMsMax?: number,
  ): Promise<Outcome<Answer>> {
    const shard = this.#shards.get(partition)
    if (shard !== undefined) return shard.handle(decide, holdMsMax)
    const { COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR } = errorCodes
    const errorCode = this.#isClosed ? COORDINATOR_NOT_AVAILABLE : NOT_COORDINATOR
    return Promise.resolve({ ok: false, errorCode })
  }
}
