/** An operator erases the compacted topic. No later point may keep a value that had been replaced by then. */
import { errorCodes } from '#kafka/protocol'
import { EraseRecordsApi } from '#kafka/protocol/extensions'
import { expectOneOf } from '../cluster/transactions/requests.ts'
import { Violation } from '../violation.ts'
import type { LogContent, Moment } from './checks.ts'
import type { User } from './scene.ts'
import { TABLE } from './shadow.ts'
import type { LogShadow } from './shadow.ts'

/** The archiver's node has heard of the erasure by then. */
const METADATA_LAG_MS = 2_500

export interface Erasure {
  /** The topic's end when it began. */
  readonly end: number
  /** The points from this time on know of it. */
  readonly knownMs: number
}

/** Asks each node, as `highwater topic erase` does. Call it after the faults. */
export async function eraseTable(user: User): Promise<Erasure> {
  const { shadow, cluster } = user.scene
  const offsets = shadow.logs.find(({ topic }) => topic === TABLE)?.acked.keys() ?? []
  const end = Math.max(-1, ...offsets) + 1
  const topics = [{ name: TABLE, partitions: [{ partitionIndex: 0, start: 0, end }] }]
  const { request, response } = EraseRecordsApi
  for (const { id } of cluster.nodes) {
    await user.poller.retry(`an erasure on node ${id}`, async () => {
      const reply = await user.client.send(id, request, response, { topics })
      if (reply.kind !== 'answer') return false
      expectOneOf('EraseRecords', reply.answer.errorCode, errorCodes.REPLICA_NOT_AVAILABLE)
      return reply.answer.errorCode === 0
    })
  }
  user.scene.count('erasures')
  return { end, knownMs: user.scene.wallMs + METADATA_LAG_MS }
}

export function checkErased(
  { end, knownMs }: Erasure,
  { name, latestMs, isExact }: Moment,
  log: LogShadow,
  { records }: LogContent,
): void {
  if (log.topic !== TABLE || !isExact || latestMs < knownMs) return
  const erased = [...log.acked].filter(([offset]) => offset < end)
  const newest = new Map(erased.map(([offset, { key }]) => [key, offset]))
  const kept = records.find(({ key, offset }) => offset < (newest.get(String(key)) ?? 0))
  if (kept) throw new Violation('not erased', `${name} have offset ${kept.offset} of ${log.name}`)
}
