/** Asks nodes to flush their logs from the page cache to disk now. */
import type { ClientIo } from '#client'
import type { HttpNodes } from '#client/http'
import { httpUrl } from '#client/http'

export interface Flushed {
  /** For each node, how many records were not on its disk before. */
  readonly flushed: ReadonlyMap<number, number>
  /** Why a node did not flush, by its id. */
  readonly missing: ReadonlyMap<number, string>
}

/** @param topics null: all */
export async function flushNodes(
  io: ClientIo,
  nodes: HttpNodes,
  topics: readonly string[] | null,
  timeoutMs: number,
): Promise<Flushed> {
  const query = (topics ?? []).map((topic) => `topic=${encodeURIComponent(topic)}`).join('&')
  const flushed = new Map<number, number>()
  const missing = new Map(nodes.missing)
  const asked = Array.from(nodes.found, async ([id, { address }]) => {
    try {
      const url = httpUrl(address, `/api/flush?${query}`)
      const { records } = (await io.fetchJson(url, timeoutMs, 'POST')) as { records: number }
      flushed.set(id, records)
    } catch (error) {
      missing.set(id, (error as Error).message)
    }
  })
  await Promise.all(asked)
  return { flushed, missing }
}
