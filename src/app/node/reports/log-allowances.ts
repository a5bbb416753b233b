/**
 * Rate-limits a node's log, so that neither clients nor a lasting fault can flood it by repeating
 * an event. Every line passes through here, so callers need no limit of their own.
 *
 * Each event has an allowance of lines, which refills slowly. While the allowance is used up, only
 * lines with new information are written (../README.md lists them). The other lines are counted. A
 * minute after the first suppressed line, the last suppressed line is written, with the count in
 * `suppressed`.
 */
import { TokenBucket } from '#foundation/base'
import type { Clock, LogFields, LogLevel, Telemetry, Timer } from '#foundation/io'

/** A busy node that is healthy writes many lines of `info`, and hardly any of the others. */
const ALLOWANCES = {
  info: { atOnce: 200, perMinute: 100 },
  warn: { atOnce: 50, perMinute: 5 },
  error: { atOnce: 50, perMinute: 5 },
} as const

/** Clients choose names that messages quote. So many characters count as one more line. */
const LINE_LENGTH = 2_000
const SUMMARY_DELAY_MS = 60_000
/** As many as a cluster has partitions. */
const NEWS_MAX = 100_000

/**
 * The audit log: who has changed something, and who was refused. It is written whole. A change needs
 * a right. Changes and refusals have limits of their own, by principal or address, so that nobody can
 * hide those of another.
 */
const AUDIT =
  /^(authorizer\.|change\.|(config\.log_levels|console\.change|http\.login_failed|sasl\.refused)$)/

/** Events that tell what has become of stored data. Each of their messages is news. */
const ABOUT_DATA =
  /^(backup\.(damaged|forked|gap)|group\.(offset_rewound|share\.(rewound|state_lost))|log\.(cut|damaged|dir\.failed|journal\.\w+|lost|rebuilt|repaired|truncated)|quorum\.truncated)$/

/** Of any other event, the first line about each partition, log dir or broker is news. */
function newsIn(event: string, message: string, fields: LogFields): string | null {
  if (ABOUT_DATA.test(event)) return message
  if (event === 'controller.wrote') return `${fields['name']} ${fields['principal']}`
  return (fields['partition'] ?? fields['dir'] ?? fields['broker'])?.toString() ?? null
}

/** What is kept from the first line beyond an allowance until a minute passes without one left out. */
interface Flood {
  readonly told: Set<string>
  timer: Timer
  suppressed: number
  last: Parameters<Telemetry['log']> | null
}

export class LogAllowances {
  /** Takes the lines. */
  readonly telemetry: Telemetry
  readonly #out: Telemetry
  readonly #clock: Clock
  /** Both are by level and event, of which the code has a fixed number. */
  readonly #buckets = new Map<string, TokenBucket>()
  readonly #floods = new Map<string, Flood>()

  constructor(out: Telemetry, clock: Clock) {
    this.#out = out
    this.#clock = clock
    this.telemetry = {
      ...(out.levels && { levels: out.levels }),
      metrics: out.metrics,
      log: (level, event, message, fields) => {
        if (this.#admits(level, event, message, fields ?? {}))
          out.log(level, event, message, fields)
      },
    }
  }

  /** Tells now what is left out. Call it when the node stops. */
  flush(): void {
    for (const flood of this.#floods.values()) {
      flood.timer.cancel()
      this.#summarize(flood)
    }
    this.#floods.clear()
  }

  #admits(level: LogLevel, event: string, message: string, fields: LogFields): boolean {
    // Whoever turns `debug` on wants every line.
    if (level === 'debug' || AUDIT.test(event)) return true
    const key = `${level} ${event}`
    const bucket = this.#refilled(key, level)
    if (bucket.tokens >= 1) {
      bucket.tokens -= 1 + Math.floor(message.length / LINE_LENGTH)
      return true
    }
    const flood = this.#floodOf(key)
    const news = newsIn(event, message, fields)
    if (news !== null && !flood.told.has(news)) {
      if (flood.told.size === NEWS_MAX) flood.told.clear()
      flood.told.add(news)
      return true
    }
    // A line from a `LogLimiter` may stand for many already.
    flood.suppressed += Number(fields['suppressed'] ?? 1)
    flood.last = [level, event, message, fields]
    return false
  }

  #refilled(key: string, level: keyof typeof ALLOWANCES): TokenBucket {
    const { atOnce, perMinute } = ALLOWANCES[level]
    const nowMs = this.#clock.monotonicMs()
    const bucket = this.#buckets.getOrInsertComputed(key, () => new TokenBucket(atOnce, nowMs))
    bucket.refill(perMinute / 60, (60 * atOnce) / perMinute, nowMs)
    return bucket
  }

  #floodOf(key: string): Flood {
    const known = this.#floods.get(key)
    if (known !== undefined) return known
    const lookLater = (): Timer =>
      this.#clock.after(SUMMARY_DELAY_MS, () => {
        if (flood.last === null) this.#floods.delete(key)
        else flood.timer = lookLater()
        this.#summarize(flood)
      })
    const flood: Flood = { told: new Set(), timer: lookLater(), suppressed: 0, last: null }
    this.#floods.set(key, flood)
    return flood
  }

  #summarize(flood: Flood): void {
    if (flood.last === null) return
    const [level, event, message, fields] = flood.last
    this.#out.log(level, event, message, { ...fields, suppressed: flood.suppressed })
    flood.suppressed = 0
    flood.last = null
  }
}
