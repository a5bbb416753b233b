/** Readers that keep no position of their own: each goes on from what the cluster has stored. */
import type { TopicPartition } from '#foundation/base'
import * as kafka from '#kafka/protocol'
import { readRecords, wholeBatches } from '#kafka/records'
import type { RecordView } from '#kafka/records'
import { endOffset, expectOneOf, fetchRecords } from '../../cluster/transactions/requests.ts'
import { groupShard } from '../../cluster/transactions/router.ts'
import type { Caller } from '../scene.ts'
import { ACKNOWLEDGE } from '../share/jobs.ts'
import { Transactor } from '../transactor.ts'

export const EVENTS: TopicPartition = { topic: 'events', partition: 0 }

export interface Reader {
  readonly groupId: string
  /** Takes some records and stores its position. `isDone`: it is confirmed that they will not come again. */
  turn(): Promise<Array<{ readonly value: string; readonly isDone: boolean }>>
}

/** Commits without a leader epoch, as kafkajs does. Beyond the log end it goes on at `latest`. */
export function offsetReader(caller: Caller, groupId: string, isTransactional: boolean): Reader {
  const to = groupShard(groupId)
  const transactor = isTransactional ? new Transactor(caller, groupId) : null

  async function position(): Promise<number> {
    const topics = [{ name: EVENTS.topic, partitionIndexes: [EVENTS.partition] }]
    const { errorCode, committedOffset } = await caller.send({
      to,
      api: [kafka.OffsetFetchRequest, kafka.OffsetFetchResponse],
      version: 9,
      request: { groups: [{ groupId, topics }], requireStable: true },
      pick({ groups: [group] }) {
        const found = group?.topics[0]?.partitions[0]
        return found?.errorCode === kafka.errorCodes.UNSTABLE_OFFSET_COMMIT ? undefined : found
      },
    })
    expectOneOf('OffsetFetch', errorCode)
    return Math.min(Math.max(0, committedOffset), await endOffset(caller, EVENTS, 'uncommitted'))
  }

  async function commit(committedOffset: number): Promise<boolean> {
    if (transactor !== null) {
      const errorCode = await (
        await transactor.begin()
      ).sendOffset(groupId, EVENTS, committedOffset)
      return (await transactor.end(errorCode === 0 ? 'commit' : 'abort')) && errorCode === 0
    }
    const partitions = [
      { partitionIndex: EVENTS.partition, committedOffset, committedMetadata: '' },
    ]
    const { errorCode } = await caller.send({
      to,
      api: [kafka.OffsetCommitRequest, kafka.OffsetCommitResponse],
      version: 9,
      request: { groupId, memberId: '', topics: [{ name: EVENTS.topic, partitions }] },
      pick: ({ topics }) => topics[0]?.partitions[0],
    })
    expectOneOf('OffsetCommit', errorCode)
    return true
  }

  return {
    groupId,
    async turn() {
      const offset = await position()
      const { records, offsetEnd } = await fetchRecords(caller, EVENTS, offset)
      const isDone = records.length > 0 && (await commit(offsetEnd))
      const fresh = records.filter((record) => record.offset >= offset)
      return fresh.map(({ value }) => ({ value: String(value), isDone }))
    },
  }
}

/** Releases some records at their first delivery, so that the state has batches above its start. */
export async function queueReader(caller: Caller, groupId: string): Promise<Reader> {
  const { partition: partitionIndex, topic: topicName } = EVENTS
  const { errorCode } = await caller.send({
    to: groupShard(groupId),
    api: [kafka.AlterShareGroupOffsetsRequest, kafka.AlterShareGroupOffsetsResponse],
    version: 0,
    request: { groupId, topics: [{ topicName, partitions: [{ partitionIndex, startOffset: 0 }] }] },
    pick: ({ responses }) => responses[0]?.partitions[0],
  })
  expectOneOf('AlterShareGroupOffsets', errorCode)
  const topicId = caller.scene.idOf(topicName)
  const member = { groupId, memberId: 'reader' }

  async function fetch(): Promise<Array<RecordView & { isAccepted: boolean }>> {
    const reply = await caller.ask(EVENTS, [kafka.ShareFetchRequest, kafka.ShareFetchResponse], {
      ...member,
      shareSessionEpoch: 0,
      maxWaitMs: 300,
      minBytes: 1,
      maxRecords: 500,
      batchSize: 500,
      topics: [{ topicId, partitions: [{ partitionIndex, acknowledgementBatches: [] }] }],
      forgottenTopicsData: [],
    })
    const found = reply.kind === 'answer' ? reply.answer.responses[0]?.partitions[0] : undefined
    if (found?.errorCode !== 0) await caller.backOff()
    const bytes = found?.records ?? Buffer.alloc(0)
    const all = [...wholeBatches(bytes)].flatMap((header) => readRecords(bytes, header))
    return (found?.acquiredRecords ?? []).flatMap(({ firstOffset, lastOffset, deliveryCount }) =>
      all
        .filter(({ offset }) => offset >= firstOffset && offset <= lastOffset)
        .map((record) => ({ ...record, isAccepted: deliveryCount > 1 || caller.prng.chance(0.9) })),
    )
  }

  return {
    groupId,
    async turn() {
      const records = await fetch()
      const acknowledgementBatches = records.map(({ offset, isAccepted }) => ({
        firstOffset: offset,
        lastOffset: offset,
        acknowledgeTypes: [isAccepted ? ACKNOWLEDGE.accept : ACKNOWLEDGE.release],
      }))
      const api = [kafka.ShareAcknowledgeRequest, kafka.ShareAcknowledgeResponse] as const
      const topics = [{ topicId, partitions: [{ partitionIndex, acknowledgementBatches }] }]
      const reply = await caller.ask(EVENTS, api, { ...member, shareSessionEpoch: -1, topics })
      const found = reply.kind === 'answer' ? reply.answer.responses[0]?.partitions[0] : undefined
      const isStored = found?.errorCode === 0
      return records.map(({ value, isAccepted }) => ({
        value: String(value),
        isDone: isStored && isAccepted,
      }))
    },
  }
}
