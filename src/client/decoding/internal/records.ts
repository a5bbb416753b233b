/** Decodes `__consumer_offsets`, `__transaction_state` and `__share_group_state` with the coordinators' own readers. Pure. */
import { readGroupMetadata, readKey, readOffsetCommit } from '#kafka/coordinator-records'
import { inspectGroupRecord } from '#kafka/coordinator-records/inspect'
import { readStateRecord } from '#kafka/coordinator-records/share-state'
import { readTransaction, readTransactionalId } from '#kafka/coordinator-records/transactions'
import { coordinatorTopics } from '#kafka/metadata'
import {
  ConsumerProtocolAssignment,
  ConsumerProtocolSubscription,
  readConsumerProtocol,
} from '#kafka/protocol'
import type { TopicDecoder } from '../decoder.ts'
import { bytesToJson } from '../json-line.ts'
import type { Shown } from '../schema.ts'

/** All fields but `value` come from the key. */
interface InternalRecord {
  readonly type: string
  /** Null for a tombstone. */
  readonly value: unknown
}

type Read = (key: Buffer, value: Buffer | null) => InternalRecord | null

const READERS = new Map<string, Read>([
  [coordinatorTopics.group.name, readGroupRecord],
  [coordinatorTopics['transactional id'].name, readTransactionRecord],
  [coordinatorTopics['share partition'].name, readShareRecord],
])

/** Null for another topic, and for a record of an unknown type. Throws for a damaged record. */
export function readInternalRecord(
  topic: string,
  { key, value }: { readonly key: Uint8Array | null; readonly value: Uint8Array | null },
): InternalRecord | null {
  return (key && READERS.get(topic)?.(bufferOf(key), value && bufferOf(value))) ?? null
}

/** Null for another topic. */
export function internalDecoder(topic: string): TopicDecoder | null {
  if (!READERS.has(topic)) return null
  return (record) => {
    const read = readInternalRecord(topic, record)
    if (read === null) return null
    const { value, ...key } = read
    const show = (it: unknown): Shown => ({
      format: 'Kafka',
      text: JSON.stringify(it, plainJson),
      isJson: true,
    })
    return { key: show(key), value: value === null ? undefined : show(value) }
  }
}

/** A JSON replacer for 64-bit hashes, and for Buffers, which arrive as `{type, data}`. */
export function plainJson(_: string, value: unknown): unknown {
  if (typeof value === 'bigint') return String(value)
  if (typeof value !== 'object' || value === null || !('type' in value) || !('data' in value)) {
    return value
  }
  return value.type === 'Buffer' && Array.isArray(value.data)
    ? bytesToJson(Buffer.from(value.data as number[]))
    : value
}

function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
}

function readGroupRecord(key: Buffer, value: Buffer | null): InternalRecord | null {
  const classic = readKey(key)
  if (classic === null) return inspectGroupRecord(key, value)
  const { kind: type, ...names } = classic
  if (value === null) return { type, ...names, value }
  if (type === 'offset') return { type, ...names, value: readOffsetCommit(value) }
  const { members, ...group } = readGroupMetadata(value)
  return { type, ...names, value: { ...group, members: members.map(memberValue) } }
}

type Member = ReturnType<typeof readGroupMetadata>['members'][number]

/** Decodes a member's subscription and assignment if they use the consumer protocol. */
function memberValue({ subscription, assignment, ...member }: Member): unknown {
  const subscribed = readConsumerProtocol(ConsumerProtocolSubscription, subscription)
  const assigned = readConsumerProtocol(ConsumerProtocolAssignment, assignment)
  return {
    ...member,
    subscription: subscribed?.topics ?? bytesToJson(subscription),
    assignment: assigned?.assignedPartitions ?? bytesToJson(assignment),
  }
}

function readTransactionRecord(key: Buffer, stored: Buffer | null): InternalRecord | null {
  const names = { transactionalId: readTransactionalId(key) }
  if (names.transactionalId === null) return null
  const value = stored && readTransaction(stored)
  return stored !== null && value === null ? null : { type: 'transaction', ...names, value }
}

function readShareRecord(key: Buffer, value: Buffer | null): InternalRecord | null {
  const state = readStateRecord({ key, value })
  if (state === null) return null
  return 'update' in state
    ? { type: 'shareUpdate', ...state.key, value: state.update }
    : { type: 'shareSnapshot', ...state.key, value: state.snapshot }
}
