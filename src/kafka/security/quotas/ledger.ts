/** Counts how much of its quotas each client has used on this node. */
import { createHash } from 'node:crypto'
import { TokenBucket } from '#foundation/base'
import type { BrokerSettings, MetadataImage } from '#kafka/metadata'
import { IP_QUOTA } from './entities.ts'
import type { ClientQuotaKey, QuotaKey } from './entities.ts'
import { QuotaRules } from './rules.ts'
import type { Owner, Rule } from './rules.ts'

/** Clients choose their ids freely, so the number of accounts and the size of each have limits. */
const ACCOUNTS_MAX = 10_000
const NAME_LENGTH_MAX = 256

/** One owner's use of one quota: bytes, partitions, connections, or hundredths of a second. */
export class QuotaBucket extends TokenBucket {
  readonly quota: QuotaKey
  readonly owner: Owner
  /** Totals for the metrics. */
  used = 0
  throttledMs = 0

  constructor(quota: QuotaKey, owner: Owner, tokens: number, nowMs: number) {
    super(tokens, nowMs)
    this.quota = quota
    this.owner = owner
  }

  recordUsage(amount: number): void {
    this.tokens -= amount
    this.used += amount
  }

  /** Returns how long the client must wait, and counts that time. */
  throttle(maxMs = Infinity): number {
    const delayMs = Math.min(this.requiredDelayMs, maxMs)
    this.throttledMs += delayMs
    return delayMs
  }
}

interface Metadata {
  readonly image: MetadataImage
  readonly settings: BrokerSettings
}

export class QuotaManager {
  readonly #metadata: Metadata
  /** The least recently used comes first. */
  readonly #accounts = new Map<string, QuotaBucket>()
  #rules: QuotaRules | null = null

  /** @param metadata read at each call, so a changed quota applies at once */
  constructor(metadata: Metadata) {
    this.#metadata = metadata
  }

  get hasQuotas(): boolean {
    return this.#metadata.image.clientQuotas.byKey.size > 0
  }

  /** How many seconds of unused quota a client can save up. Apache Kafka averages over as many. */
  burstSeconds(quota: QuotaKey): number {
    const { settings } = this.#metadata
    const [count, seconds] =
      quota === 'controller_mutation_rate'
        ? (['controller.quota.window.num', 'controller.quota.window.size.seconds'] as const)
        : (['quota.window.num', 'quota.window.size.seconds'] as const)
    return Math.max(settings.get(count) - 1, 1) * settings.get(seconds)
  }

  /** The client's account, refilled up to `nowMs`; null if the client has no such quota. */
  bucketForClient(
    quota: ClientQuotaKey,
    principal: string,
    clientId: string,
    nowMs: number,
  ): QuotaBucket | null {
    const user = principal.slice(principal.indexOf(':') + 1)
    const rule = this.#currentRules().ofClient(quota, user, clientId)
    return rule && this.#account(quota, rule, nowMs)
  }

  /** As {@link bucketForClient}, for the connections from an address. */
  bucketForIp(ip: string, nowMs: number): QuotaBucket | null {
    const rule = this.#currentRules().ofAddress(ip)
    return rule && this.#account(IP_QUOTA, rule, nowMs)
  }

  buckets(): QuotaBucket[] {
    return [...this.#accounts.values()]
  }

  #currentRules(): QuotaRules {
    const { clientQuotas } = this.#metadata.image
    if (this.#rules?.image !== clientQuotas) this.#rules = new QuotaRules(clientQuotas)
    return this.#rules
  }

  #account(quota: QuotaKey, { limit, user, clientId, ip }: Rule, nowMs: number): QuotaBucket {
    const owner = { user: shorten(user), clientId: shorten(clientId), ip }
    const key = JSON.stringify([quota, owner])
    const burstSeconds = this.burstSeconds(quota)
    // A byte rate starts without savings, so that even a short run stays close to its limit.
    const tokens = quota.endsWith('_byte_rate') ? limit : limit * burstSeconds
    const account = this.#accounts.get(key) ?? new QuotaBucket(quota, owner, tokens, nowMs)
    this.#accounts.delete(key)
    this.#accounts.set(key, account)
    if (this.#accounts.size > ACCOUNTS_MAX) {
      const [oldest = ''] = this.#accounts.keys()
      this.#accounts.delete(oldest)
    }
    account.refill(limit, burstSeconds, nowMs)
    return account
  }
}

/** Replaces a long name by its hash. */
function shorten(name: string | undefined): string | undefined {
  if (name === undefined || name.length <= NAME_LENGTH_MAX) return name
  return `sha256:${createHash('sha256').update(name).digest('hex')}`
}
