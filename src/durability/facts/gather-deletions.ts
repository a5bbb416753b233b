/** Asks the nodes what retention has deleted by mistake. The logs themselves keep no trace of that. */
import { readEvents } from '../../client/http/index.ts'
import type { HttpNodes } from '../../client/http/index.ts'
import type { ClusterClient } from '../../client/index.ts'
import { attempt } from './attempt.ts'
import type { Deletion } from './cluster-facts.ts'

const RECENT_MS = 86_400_000

/** The last deletion in each partition, within a day. A node forgets them when it restarts. */
export async function gatherDeletedForSeconds(
  { io, timeoutMs }: ClusterClient,
  nodes: HttpNodes,
  unknown: string[],
): Promise<Deletion[]> {
  const asked = Array.from(nodes.found, async ([id, { address, clockAheadMs }]) => {
    const events = await attempt(`Events of broker ${id}`, unknown, () =>
      readEvents(io.fetchJson, address, timeoutMs),
    )
    const nowMs = io.clock.wallMs() + clockAheadMs
    return (events ?? [])
      .filter(({ event, atMs }) => event === 'log.retention.seconds' && nowMs - atMs <= RECENT_MS)
      .map(({ fields, message, atMs }) => {
        return { partition: String(fields['partition']), message, agoMs: Math.max(0, nowMs - atMs) }
      })
  })
  const oldestFirst = (await Promise.all(asked)).flat().sort((a, b) => b.agoMs - a.agoMs)
  return [...new Map(oldestFirst.map((it) => [it.partition, it])).values()]
}
