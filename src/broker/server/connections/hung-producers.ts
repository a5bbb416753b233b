/**
 * Finds producers that hang after a failover, so that the listener can wake them.
 *
 * librdkafka drops a fenced broker, but keeps it as a group's coordinator. After AddOffsetsToTxn it
 * then waits for that broker, without a timeout, until one of its connections goes up or down
 * (confluentinc/librdkafka#5511 and #5456). Closing its connection to the transaction coordinator ends
 * that. A producer that was only slow connects again, and keeps its transaction.
 */
import type { ClientConnection } from './client-connection.ts'

/** librdkafka looks for another coordinator only after a second of waiting. */
const SILENCE_MS = 3_000
/** librdkafka forgets a coordinator that it has not used for `metadata.max.age.ms`. This is its default. */
const AFTER_FENCING_MS = 900_000

export class HungProducers {
  #aliveIds: readonly number[] = []
  #fencedAtMs = -Infinity

  /** Call this regularly, with the brokers that are not fenced. */
  observe(aliveIds: readonly number[], nowMs: number): void {
    if (this.#aliveIds.some((id) => !aliveIds.includes(id))) this.#fencedAtMs = nowMs
    this.#aliveIds = aliveIds
  }

  seemsHung(client: ClientConnection, nowMs: number): boolean {
    return (
      client.isSendingOffsets &&
      !client.hasRequestsInFlight &&
      nowMs - client.lastActiveMs >= SILENCE_MS &&
      nowMs - this.#fencedAtMs <= AFTER_FENCING_MS
    )
  }
}
