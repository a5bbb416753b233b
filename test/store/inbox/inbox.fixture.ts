/** Records with the times and in the batches that a test chooses. */
import { ProduceRequest, ProduceResponse } from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import type { Codec } from '#kafka/records'
import { checkError } from '#client'
import type { ClusterClient } from '#client'
import type { InboxRecord } from '../../../src/libraries/store/contracts.ts'
import type { Mail } from '../outbox/outbox.fixture.ts'
import type { TestStore, Tx } from '../store-world.fixture.ts'

export type Timed = readonly [timestampMs: number, value: string | Buffer]

/** Writes one batch, and resolves when it is committed. */
export async function writeBatch(
  client: ClusterClient,
  [name, index]: readonly [topic: string, partition: number],
  timed: readonly Timed[],
  codec: Codec = 'uncompressed',
): Promise<void> {
  const drafts = timed.map(([timestampMs, value]) => ({
    timestampMs,
    key: null,
    value: Buffer.from(value),
  }))
  const { partitions } = await client.topic(name)
  const node = await client.node(partitions.find((it) => it.partitionIndex === index)!.leaderId)
  const topicData = [{ name, partitionData: [{ index, records: buildBatch(drafts, { codec }) }] }]
  const request = { acks: -1, timeoutMs: client.timeoutMs, topicData }
  const { responses } = await node.send(ProduceRequest, ProduceResponse, request, { version: 11 })
  checkError(responses[0]!.partitionResponses[0]!.errorCode, 'write')
}

/** Appends to one row, which so shows the order of everything. */
export function note(tx: Tx, text: string): void {
  tx.set('things', 'trail', `${(tx.get('things', 'trail') as string | undefined) ?? ''}${text}`)
}

export function trailOf(store: TestStore): unknown {
  return store.read((view) => view.get('things', 'trail') ?? '')
}

/** Notes the record's letter. A number after it sets a timer that much later, for the capital letter. */
export function noteRecord(tx: Tx, { value, timestampMs }: InboxRecord): void {
  const [letter = '', delayMs] = String(value).split(' ')
  note(tx, letter)
  if (delayMs) tx.send('mails', letter.toUpperCase(), { at: timestampMs + Number(delayMs) })
}

export const NOTES_TIMERS = {
  mails: { done: (tx: Tx, _: unknown, { value }: Mail) => note(tx, value) },
}
