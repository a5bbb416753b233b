import type { Clock, Telemetry } from '#foundation/io'
import type { NodeEvent } from '#kafka/http-reports'

/** Number of events kept in memory: so many changes, and so many others. */
const KEPT = 1_000

/**
 * Events that affect durability or availability: elections, ISR changes, fencing, truncation,
 * damage and repair, records that expire by mistake, unclean starts, failed directories and the backup.
 * Also who has changed what, and topics that the node cannot create.
 */
export const NOTABLE =
  /^(backup\.|broker\.|change\.|config\.log_levels$|console\.|controller\.(active|resigned)$|disk\.|isr\.(expand|shrink)$|log\.(cut|damaged|dir\.(blocked|failed|hanging|recovered|slow)|lost|rebuilt|repair\.failed|repaired|retention\.seconds|truncated)$|partition\.|quorum\.(leader|failed|truncated)$|topic\.)/

/** Clients cause these, and must not push an election or a damage out of memory. */
const CHANGE = /^(change|config|console|topic)\./

/** Keeps the latest notable log lines, which the node serves over HTTP. */
export class EventLog {
  readonly #clock: Clock
  readonly #events: NodeEvent[] = []
  readonly #changes: NodeEvent[] = []
  #count = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Wraps `telemetry` so that its notable lines are also recorded here, whatever the log levels. */
  over(telemetry: Telemetry): Telemetry {
    return {
      ...(telemetry.levels && { levels: telemetry.levels }),
      metrics: telemetry.metrics,
      log: (level, event, message, fields = {}) => {
        telemetry.log(level, event, message, fields)
        if (!NOTABLE.test(event)) return
        const atMs = this.#clock.wallMs()
        const kept = CHANGE.test(event) ? this.#changes : this.#events
        kept.push({ number: ++this.#count, atMs, level, event, message, fields })
        if (kept.length > KEPT) kept.shift()
      },
    }
  }

  /** The events after the given number, oldest first. */
  since(number: number): NodeEvent[] {
    return [...this.#events, ...this.#changes]
      .filter((event) => event.number > number)
      .sort((a, b) => a.number - b.number)
  }
}
