/** Remembers what the test did and what the nodes reported, for error messages. */
import { LogLevels, MetricRegistry } from '#foundation/io'
import type { Clock, Telemetry } from '#foundation/io'
import { COORDINATOR_TOPICS, OFFSETS_TOPIC, SCHEMAS_TOPIC } from '#kafka/metadata'

const LINES_MAX = 20
/** Log events that help to understand a failed test. Errors are always kept. */
const TOLD =
  /^(broker\.(un)?fenced|partition\.|isr\.(expand|shrink)|group\.|share\.|transaction\.|log\.(retention|truncated)|disk\.|controller\.active|sasl\.refused|authorizer\.denied)/
const UNTOLD_TOPICS = [...COORDINATOR_TOPICS, SCHEMAS_TOPIC]
/** Every node logs the same metadata change, at almost the same time. */
const REPEAT_MS = 50

export class Story {
  readonly #clock: Clock
  #startMs: number
  #lines: { readonly atMs: number; readonly text: string }[] = []
  #droppedCount = 0

  constructor(clock: Clock) {
    this.#clock = clock
    this.#startMs = clock.monotonicMs()
  }

  restart(): void {
    this.#startMs = this.#clock.monotonicMs()
    this.#lines = []
    this.#droppedCount = 0
  }

  add(text: string): void {
    const atMs = this.#clock.monotonicMs() - this.#startMs
    if (this.#lines.some((line) => line.text === text && atMs - line.atMs < REPEAT_MS)) return
    this.#lines.push({ atMs, text })
    if (this.#lines.length <= LINES_MAX) return
    this.#lines.shift()
    this.#droppedCount += 1
  }

  lines(): string[] {
    const lines = this.#lines.map(({ atMs, text }) => `+${(atMs / 1000).toFixed(2)} s  ${text}`)
    return this.#droppedCount === 0 ? lines : [`(${this.#droppedCount} earlier events)`, ...lines]
  }

  telemetryOf(nodeName: string): Telemetry {
    return {
      levels: new LogLevels('info'),
      metrics: new MetricRegistry(),
      log: (level, event, message) => {
        const isInternal = UNTOLD_TOPICS.some((topic) => message.includes(topic))
        if (level === 'error') this.add(`On ${nodeName}: ${message}`)
        else if (event === 'partition.leader' && message.includes(OFFSETS_TOPIC))
          this.add(`${message}, so the group coordinator has moved`)
        else if (level !== 'debug' && TOLD.test(event) && !isInternal) this.add(message)
      },
    }
  }
}
