/**
 * The names of a node's loggers, and the log level of each, which an operator can change at run
 * time.
 */

/** The severity of a log line. */
export type LogLevel = 'debug' | 'info' | 'warn' | 'error'

/** The logger whose threshold counts for all that have none of their own. */
export const ROOT_LOGGER = 'root'

/** An event belongs to the logger that its name begins with. `npm run docs` checks this list. */
export const LOGGERS: readonly string[] = `
  ${ROOT_LOGGER} acl authorizer backup broker change config connection console controller coordinator
  disk envelope feature group http isr listener log network node partition quorum registry replica
  request sasl security share tls topic transaction`
  .trim()
  .split(/\s+/)

/**
 * The least level that a logger writes, as Kafka's tools name it (KIP-412). No event has the first
 * or the last, so TRACE writes all and FATAL nothing.
 */
export const THRESHOLDS = ['TRACE', 'DEBUG', 'INFO', 'WARN', 'ERROR', 'FATAL'] as const
export type Threshold = (typeof THRESHOLDS)[number]

/** Each level's index in {@link THRESHOLDS}. */
const RANKS: Readonly<Record<LogLevel, number>> = { debug: 1, info: 2, warn: 3, error: 4 }

export function isThreshold(text: string): text is Threshold {
  return (THRESHOLDS as readonly string[]).includes(text)
}

export function loggerOf(event: string): string {
  const dot = event.indexOf('.')
  return dot < 0 ? event : event.slice(0, dot)
}

export class LogLevels {
  #rootRank: number
  readonly #ownRanks = new Map<string, number>()

  constructor(root: LogLevel) {
    this.#rootRank = RANKS[root]
  }

  /**
   * Whether a line would be written. Ask before building one on a hot path.
   *
   * @param event or only its logger
   */
  isEnabled(level: LogLevel, event: string): boolean {
    const least = this.#ownRanks.size === 0 ? this.#rootRank : this.#rankOf(loggerOf(event))
    return RANKS[level] >= least
  }

  /** The threshold in effect: the logger's own, or else the root's. */
  get(logger: string): Threshold {
    return THRESHOLDS[this.#rankOf(logger)] as Threshold
  }

  set(logger: string, threshold: Threshold): void {
    const rank = THRESHOLDS.indexOf(threshold)
    if (logger === ROOT_LOGGER) this.#rootRank = rank
    else this.#ownRanks.set(logger, rank)
  }

  /** Lets the logger follow the root again. */
  unset(logger: string): void {
    this.#ownRanks.delete(logger)
  }

  #rankOf(logger: string): number {
    return this.#ownRanks.get(logger) ?? this.#rootRank
  }
}
