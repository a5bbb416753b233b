/** The share-partitions that this node serves: loaded at their first fetch, and dropped when idle. */
import { partitionKey } from '#foundation/base'
import { contain } from '#foundation/io'
import type { Timer } from '#foundation/io'
import { errorCodes } from '#kafka/protocol'
import type { Partition } from '#broker/replication'
import { refusal } from './acknowledgements.ts'
import type { ShareRequestRefusal } from './acknowledgements.ts'
import { addCounts, noCounts } from './census.ts'
import type { ShareCounts } from './census.ts'
import { isLed, nameOf } from './environment.ts'
import type { LedShare, ShareEnv } from './environment.ts'
import { loadState } from './loading.ts'
import { SharePartitionDriver } from './share-partition-driver.ts'

const IDLE_MS_MAX = 300_000
const SWEEP_INTERVAL_MS = 30_000
/** A failure is remembered this long, so that fetches do not repeat it at once. */
const FAILURE_MS = 250
const BUG = refusal(errorCodes.UNKNOWN_SERVER_ERROR)

/** A share-partition that is being loaded, has its driver, or has failed. */
export class SharePartition {
  readonly led: LedShare
  /** Waiting fetches, the oldest first. They are called when it is worth looking again. */
  readonly watchers = new Set<() => void>()
  driver: SharePartitionDriver | null = null
  failure: ShareRequestRefusal | null = null
  usedMs = 0
  readonly #env: ShareEnv
  readonly #onClosed: () => void
  #isClosed = false

  constructor(env: ShareEnv, led: Omit<LedShare, 'contain'>, onClosed: () => void) {
    const what = `the share-partition ${nameOf(led)}`
    this.led = { ...led, contain: (work) => contain(env.log, what, work, () => this.#fail(BUG)) }
    this.#env = env
    this.#onClosed = onClosed
    led.partition.replica.consumerFetchWaiters.add(this)
    this.led.contain(() => this.#load())
  }

  /** The partition has new records, a new log start or a new role. */
  notify(): void {
    if (isLed(this.led)) this.led.contain(() => this.driver?.logChanged(this.watchers.size > 0))
    else this.close()
  }

  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.led.partition.replica.consumerFetchWaiters.remove(this)
    this.driver?.close()
    this.#onClosed()
    this.#wake()
  }

  async #load(): Promise<void> {
    const state = await loadState(this.#env, this.led)
    if (this.#isClosed) return
    if ('errorCode' in state) return this.#fail(state)
    const events = { wake: () => this.#wake(), lost: () => this.close() }
    this.driver = new SharePartitionDriver(this.#env, this.led, state, events)
    this.#wake()
  }

  /** Refuses fetches for a moment. The next one then begins again with what is stored. */
  #fail(failure: ShareRequestRefusal): void {
    this.failure = failure
    this.driver?.close()
    this.#env.node.io.clock.after(FAILURE_MS, () => this.close())
    this.#wake()
  }

  #wake(): void {
    for (const watcher of this.watchers) watcher()
  }
}

export class SharePartitions {
  readonly #env: ShareEnv
  /** By group id and {@link partitionKey}. */
  readonly #groups = new Map<string, Map<string, SharePartition>>()
  /** The sums of the share-partitions that were dropped. */
  readonly #formerCounts = noCounts()
  #sweeper: Timer | null = null

  constructor(env: ShareEnv) {
    this.#env = env
  }

  get totals(): ShareCounts {
    const sum = { ...this.#formerCounts }
    // Also those that are no longer led and not closed yet: a counter must never fall.
    for (const group of this.#groups.values()) {
      for (const { driver } of group.values()) if (driver !== null) addCounts(sum, driver.counts)
    }
    return sum
  }

  /** Those of one group, or all. */
  *drivers(groupId?: string): Generator<SharePartitionDriver> {
    const groups = groupId === undefined ? this.#groups.values() : [this.#groups.get(groupId)]
    for (const group of groups) {
      for (const { driver, led } of group?.values() ?? []) if (driver && isLed(led)) yield driver
    }
  }

  /** One of {@link drivers}. */
  driverOf(groupId: string, key: string): SharePartitionDriver | null {
    const found = this.#groups.get(groupId)?.get(key)
    return found !== undefined && isLed(found.led) ? found.driver : null
  }

  /** The share-partition of the present leader epoch, if there is one. */
  find(groupId: string, key: string): SharePartition | undefined {
    const found = this.#groups.get(groupId)?.get(key)
    if (found === undefined) return undefined
    found.usedMs = this.#env.node.io.clock.monotonicMs()
    if (isLed(found.led)) return found
    found.close()
    return undefined
  }

  /** Begins to load a share-partition for which {@link find} has found nothing. */
  load(groupId: string, partition: Partition, leader: LedShare['leader']): SharePartition {
    const { topicId, index } = partition
    const key = partitionKey(topicId, index)
    const group = this.#groups.get(groupId) ?? new Map<string, SharePartition>()
    const led = { key: { groupId, topicId, partition: index }, partition, leader }
    const share: SharePartition = new SharePartition(this.#env, led, () => {
      if (share.driver !== null) addCounts(this.#formerCounts, share.driver.counts)
      group.delete(key)
      if (group.size === 0) this.#groups.delete(groupId)
    })
    share.usedMs = this.#env.node.io.clock.monotonicMs()
    this.#groups.set(groupId, group.set(key, share))
    this.#sweepLater()
    return share
  }

  close(): void {
    this.#sweeper?.cancel()
    for (const group of this.#groups.values()) for (const share of group.values()) share.close()
  }

  #sweepLater(): void {
    const { clock } = this.#env.node.io
    this.#sweeper ??= clock.after(SWEEP_INTERVAL_MS, () => {
      const idleSinceMs = clock.monotonicMs() - IDLE_MS_MAX
      for (const group of this.#groups.values()) {
        for (const share of group.values()) {
          const isIdle = share.usedMs <= idleSinceMs && share.watchers.size === 0
          if (!isLed(share.led) || (isIdle && share.driver?.canBeDropped === true)) share.close()
          // Dead letters that cannot be written would outlive their group.
          else if (isIdle) share.driver?.checkStoredState()
        }
      }
      this.#sweeper = null
      if (this.#groups.size > 0) this.#sweepLater()
    })
  }
}
