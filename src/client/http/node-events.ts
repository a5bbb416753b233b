/** Reads a node's recent events from its HTTP port. Kafka's protocol does not carry them. */
import type { FetchJson } from '../../io/index.ts'
import { formatAddress } from '../address.ts'
import type { Address } from '../address.ts'
import { getJson } from './node-http.ts'

export interface NodeEvent {
  /** The node's HTTP address, as host:port. */
  readonly node: string
  /** Counts from 1 with each start of the node. */
  readonly number: number
  /** Milliseconds since 1970. */
  readonly atMs: number
  readonly level: string
  /** `isr.shrink`, `log.truncated` … */
  readonly event: string
  readonly message: string
  readonly fields: Readonly<Record<string, unknown>>
}

/** Oldest first. Throws UnreachableError. */
export async function readEvents(
  fetchJson: FetchJson,
  address: Address,
  timeoutMs: number,
): Promise<NodeEvent[]> {
  const node = formatAddress(address)
  const { events } = (await getJson(fetchJson, address, '/api/events', timeoutMs)) as {
    readonly events: readonly NodeEvent[]
  }
  return events.map((event) => ({ ...event, node }))
}
