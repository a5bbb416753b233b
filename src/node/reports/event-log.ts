import type { NodeEvent } from '../../http/index.ts'
import type { Clock, Telemetry } from '../../io/index.ts'

/** Number of events kept in memory. */
const KEPT = 1_000

/**
 * Events that affect durability or availability: elections, ISR changes, fencing, truncation,
 * damage and repair, records that expire by mistake, unclean starts, failed directories and the backup.
 */
export const NOTABLE =
  /^(backup\.|broker\.|console\.|controller\.(active|resigned)$|disk\.|isr\.(expand|shrink)$|log\.(cut|damaged|dir\.(blocked|failed|hanging|recovered|slow)|lost|rebuilt|repair\.failed|repaired|retention\.seconds|truncated)$|partition\.|quorum\.(leader|failed|truncated)$)/

/** Keeps the latest notable log lines, which the node serves over HTTP. */
export class EventLog {
  readonly #clock: Clock
  readonly #events: NodeEvent[] = []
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
        this.#events.push({ number: ++this.#count, atMs, level, event, message, fields })
        if (this.#events.length > KEPT) this.#events.shift()
      },
    }
  }

  /** The events after the given number, oldest first. */
  since(number: number): NodeEvent[] {
    return this.#events.filter((event) => event.number > number)
  }
}
