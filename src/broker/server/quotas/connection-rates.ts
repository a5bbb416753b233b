/** Limits how fast connections are opened: by address, by listener and for the broker (KIP-612). */
import { INT32_MAX, TokenBucket } from '#foundation/base'
import { planListeners } from '#kafka/metadata'
import { IP_QUOTA } from '#kafka/security/quotas'
import type { NodeServices } from '../services.ts'
import { MUTE_MS_MAX } from './throttle.ts'

const RATE_KEY = 'max.connection.creation.rate'
/**
 * A connection that would be delayed this long is closed instead, because clients time out after
 * about this time.
 */
const WAIT_MS_MAX = 10_000

/** How a new connection that exceeds a rate limit is throttled. */
export interface ConnectionDelay {
  readonly delayMs: number
  /**
   * If the connection is to be closed after the delay, the config key of the limit that it
   * exceeded. Null if the connection is served after the delay.
   */
  readonly exceededLimit: string | null
}

type Services = Pick<NodeServices, 'io' | 'quotas' | 'brokerSettings'>

export class ConnectionRates {
  /** Totals for the metrics. */
  readonly counts = { delayed: 0, closed: 0 }
  readonly #node: Services
  /** Token buckets by listener name. The key null is the broker-wide limit. */
  readonly #buckets = new Map<string | null, TokenBucket>()
  #internalListeners: readonly string[] | null = null

  constructor(node: Services) {
    this.#node = node
  }

  /** Records a new connection in the rate limits. Returns null if it need not be delayed. */
  admit(listenerName: string, host: string): ConnectionDelay | null {
    const delay = this.#checkIpQuota(listenerName, host) ?? this.#checkListenerRate(listenerName)
    if (delay !== null) this.counts[delay.exceededLimit === null ? 'delayed' : 'closed'] += 1
    return delay
  }

  #checkIpQuota(listenerName: string, host: string): ConnectionDelay | null {
    const { quotas, io } = this.#node
    if (!quotas.hasQuotas || this.#isInternalListener(listenerName)) return null
    const ipQuota = quotas.bucketForIp(host, io.clock.monotonicMs())
    if (ipQuota === null) return null
    ipQuota.recordUsage(1)
    const delayMs = ipQuota.throttle(MUTE_MS_MAX)
    if (delayMs === 0) return null
    // The connection will be closed, so it does not count against the quota.
    ipQuota.recordUsage(-1)
    return { delayMs, exceededLimit: IP_QUOTA }
  }

  #checkListenerRate(name: string): ConnectionDelay | null {
    const settings = this.#node.brokerSettings()
    const brokerRate = settings.get(RATE_KEY)
    const buckets: TokenBucket[] = []
    if (brokerRate < INT32_MAX && !this.#isInternalListener(name))
      buckets.push(this.#refilledBucket(null, brokerRate))
    if (settings.isSetForListener(name, RATE_KEY)) {
      buckets.push(this.#refilledBucket(name, settings.getForListener(name, RATE_KEY)))
    }
    // `requiredDelayMs` is the time until a bucket's negative token balance is back at zero.
    if (buckets.some(({ requiredDelayMs }) => requiredDelayMs >= WAIT_MS_MAX))
      return { delayMs: 0, exceededLimit: RATE_KEY }
    for (const bucket of buckets) bucket.tokens -= 1
    const delayMs = Math.max(0, ...buckets.map(({ requiredDelayMs }) => requiredDelayMs))
    return delayMs === 0 ? null : { delayMs, exceededLimit: null }
  }

  #refilledBucket(name: string | null, rate: number): TokenBucket {
    const nowMs = this.#node.io.clock.monotonicMs()
    const bucket = this.#buckets.getOrInsertComputed(name, () => new TokenBucket(Infinity, nowMs))
    // At a rate of 0, Apache Kafka still accepts one connection a second.
    bucket.refill(Math.max(rate, 1), this.#node.quotas.burstSeconds(IP_QUOTA), nowMs)
    return bucket
  }

  /**
   * True for a listener that only nodes use. It is exempt from the broker-wide and per-IP limits,
   * so that clients cannot starve inter-broker and controller connections. The inter-broker
   * listener counts as internal only if clients have another listener.
   */
  #isInternalListener(listenerName: string): boolean {
    if (this.#internalListeners === null) {
      const { listeners, controllerNames, interBrokerName } = planListeners(
        this.#node.brokerSettings(),
      ).plan
      const nodeListeners = [...controllerNames, interBrokerName]
      const hasClientListener = listeners.some(({ name }) => !nodeListeners.includes(name))
      this.#internalListeners = hasClientListener ? nodeListeners : controllerNames
    }
    return this.#internalListeners.includes(listenerName)
  }
}
