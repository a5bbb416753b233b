/**
 * The records of `__transaction_state`, in the format of Apache Kafka 4.3 (TransactionLogKey and
 * TransactionLogValue). Each record holds the whole state of one transactional id.
 */
import { indexesByTopic, partitionsOf } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import {
  array,
  field,
  int16,
  int32,
  int64,
  int8,
  message,
  nullable,
  Reader,
  string,
} from '#kafka/codec'
import { encodePrefixed } from '../index.ts'
import type { DraftRecord } from '../index.ts'

/** The log stores a state as its index in this list. */
export const STATES = [
  'Empty',
  'Ongoing',
  'PrepareCommit',
  'PrepareAbort',
  'CompleteCommit',
  'CompleteAbort',
] as const
export type TransactionState = (typeof STATES)[number]

/** The protocol in which each transaction has its own producer epoch (KIP-890). */
export const TV2 = 2

export interface Producer {
  readonly producerId: number
  readonly producerEpoch: number
}

export interface Transaction extends Producer {
  readonly state: TransactionState
  readonly partitions: readonly TopicPartition[]
  readonly timeoutMs: number
  /** When the first partition was added (wall clock); -1 in state Empty. */
  readonly startMs: number
  readonly updateMs: number
  /** The producer id before the epochs ran out, or -1. */
  readonly previousProducerId: number
  /** In a Prepare state: the producer id to continue with because the epochs ran out, or -1. */
  readonly nextProducerId: number
  /** {@link TV2}, or a lower number for the older protocol. */
  readonly version: number
}

const KEY_TYPE = 0

const Key = message(
  { name: 'TransactionLogKey', key: KEY_TYPE, versions: [0, 0] },
  { transactionalId: string },
)

const Value = message(
  { name: 'TransactionLogValue', key: KEY_TYPE, versions: [0, 1], flexibleSince: 1 },
  {
    producerId: int64,
    previousProducerId: field(int64, { since: 1, tag: 0, default: -1 }),
    nextProducerId: field(int64, { since: 1, tag: 1, default: -1 }),
    producerEpoch: int16,
    timeoutMs: int32,
    status: int8,
    topics: nullable(array({ topic: string, partitions: array(int32) })),
    updateMs: int64,
    startMs: int64,
    version: field(int16, { since: 1, tag: 2 }),
  },
)

/** @param level the cluster's `transaction.version` */
export function transactionRecord(id: string, txn: Transaction, level: number): DraftRecord {
  // Format 0 lacks the fields of TV2, and a client can use TV2 at any level.
  const format = level > 0 || txn.version >= TV2 ? 1 : 0
  const status = STATES.indexOf(txn.state)
  const topics = txn.state === 'Empty' ? null : indexesByTopic(txn.partitions)
  return {
    key: keyOf(id),
    value: encodePrefixed(format, Value, format, { ...txn, status, topics }),
  }
}

export function transactionTombstone(id: string): DraftRecord {
  return { key: keyOf(id), value: null }
}

function keyOf(transactionalId: string): Buffer {
  return encodePrefixed(KEY_TYPE, Key, 0, { transactionalId })
}

/** Returns null for an unknown type of key. Throws WireError. */
export function readTransactionalId(key: Buffer): string | null {
  const reader = new Reader(key)
  return reader.int16() === KEY_TYPE ? Key.decode(reader, 0).transactionalId : null
}

/** Returns null for an unknown format or state. Throws WireError. */
export function readTransaction(value: Buffer): Transaction | null {
  const reader = new Reader(value)
  const format = reader.int16()
  if (format < 0 || format > Value.versions[1]) return null
  const decoded = Value.decode(reader, format)
  const state = STATES[decoded.status]
  if (state === undefined) return null
  // Copied field by field, because a spread is slow and a log can have millions of records.
  return {
    producerId: decoded.producerId,
    producerEpoch: decoded.producerEpoch,
    state,
    partitions: (decoded.topics ?? []).flatMap((one) => partitionsOf(one.topic, one.partitions)),
    timeoutMs: decoded.timeoutMs,
    startMs: decoded.startMs,
    updateMs: decoded.updateMs,
    previousProducerId: decoded.previousProducerId,
    nextProducerId: decoded.nextProducerId,
    version: decoded.version,
  }
}
