/** Producing one record. It is sent once and never retried, so a click cannot write it twice. */
import * as v from 'valibot'
import { partitionName } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import type { RecordDraft } from '#kafka/records'
import { checkError } from '#client'
import type { ClusterClient, TopicMetadata } from '#client'
import { checkOwners } from '#client/admin'
import { partitionOfKey, sendBatches } from '#client/producer'
import { explainDurability } from '#operations/doctor'
import type { Acks, Changes } from '../contract/index.ts'
import { hasSettings, topicFacts } from '../core/cluster.ts'
import { acksLevel, BadRequest, int32, topicName } from '../core/endpoint.ts'
import type { Endpoint } from '../core/endpoint.ts'
import { forceQuery } from '../core/owners.ts'

const ACKS_ON_WIRE = { '0': 0, '1': 1, all: -1 } as const
const OUTCOME_UNKNOWN: readonly number[] = [
  errorCodes.REQUEST_TIMED_OUT,
  errorCodes.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
]
const MAY_BE_WRITTEN = 'The record may still be committed: check before you send it again'
const bytes = v.nullable(v.pipe(v.string(), v.regex(/^[A-Za-z\d+/]*={0,2}$/, 'wanted base64')))

export const produce: Endpoint<Changes['produce']> = {
  query: v.object({
    topic: topicName,
    partition: v.nullable(int32),
    acks: acksLevel,
    key: bytes,
    value: bytes,
    headers: v.array(v.object({ key: v.string(), value: bytes })),
    ...forceQuery,
  }),
  async run({ cluster, client }, query) {
    const { topic, acks, force } = query
    if (!force) await checkOwners(client, [{ action: 'produce to', topic }])
    const metadata = await client.topic(topic)
    const facts = await topicFacts(client, topic)
    const { racks } = await cluster.nodes.get()
    const key = decode(query.key)
    const count = facts.partitions.length
    const partition =
      query.partition ??
      (key === null ? Math.floor(client.io.entropy.random() * count) : partitionOfKey(key, count))
    const chosen = facts.partitions[partition]
    if (chosen === undefined) {
      throw new BadRequest(`Cannot produce to partition ${partition}: wanted 0 to ${count - 1}`)
    }
    const headers = query.headers.map((it) => ({ key: it.key, value: decode(it.value) }))
    const record = { key, value: decode(query.value), headers }
    const offset = await sendRecord(client, metadata, partition, record, acks)
    return {
      done:
        offset === null
          ? `Sent a record to ${partitionName(topic, partition)}. With acks=0, no broker confirms it`
          : `Produced a record to ${partitionName(topic, partition)} at offset ${offset}`,
      partition,
      offset,
      survival: hasSettings(facts)
        ? explainDurability({ ...facts, partitions: [chosen] }, racks, acks).statements
        : [],
    }
  },
}

/** Returns the record's offset, or null with acks=0. Throws KafkaError. */
export async function sendRecord(
  client: ClusterClient,
  topic: TopicMetadata,
  partition: number,
  record: RecordDraft,
  acks: Acks,
): Promise<number | null> {
  const action = `produce to ${partitionName(topic.name ?? '', partition)}`
  const leader = topic.partitions.find((it) => it.partitionIndex === partition)?.leaderId ?? -1
  if (leader < 0) checkError(errorCodes.LEADER_NOT_AVAILABLE, action)
  const timestampMs = client.io.clock.wallMs()
  const batches = [{ partition, batch: buildBatch([record], { timestampMs }) }]
  const node = await client.node(leader)
  const [result] = await sendBatches(
    node,
    topic,
    batches,
    ACKS_ON_WIRE[acks],
    client.timeoutMs,
  ).catch((error: Error) => {
    throw error.name === 'RpcError' ? new BadRequest(`${error.message}. ${MAY_BE_WRITTEN}`) : error
  })
  const isUnknown = OUTCOME_UNKNOWN.includes(result?.errorCode ?? 0)
  checkError(
    result?.errorCode ?? -1,
    action,
    isUnknown ? `Too few replicas have confirmed the record. ${MAY_BE_WRITTEN}` : result?.message,
  )
  return acks === '0' ? null : (result?.baseOffset ?? null)
}

function decode(base64: string | null): Buffer | null {
  return base64 === null ? null : Buffer.from(base64, 'base64')
}
