/** The metadata log: its records, what they are folded into, snapshots, and what a voter remembers. */
import { Prng, randomUuid } from '#foundation/base'
import type { Message } from '#kafka/codec'
import { Reader, WireError } from '#kafka/codec'
import {
  applyRecords,
  decodeRecord,
  emptyImage,
  encodeRecord,
  METADATA_VERSION_LATEST,
  MetadataError,
  metadataRecord,
  recordSchemas,
} from '#kafka/metadata'
import type { MetadataRecord, MetadataRecordType } from '#kafka/metadata'
import { RecordsError } from '#kafka/records'
import { QuorumError } from '#broker/quorum'
import {
  decodeSnapshot,
  encodeSnapshot,
} from '../../../src/broker/quorum/snapshots/snapshot-file.ts'
import {
  KRaftVersionRecord,
  LeaderChangeMessage,
  SnapshotFooterRecord,
  SnapshotHeaderRecord,
  VotersRecord,
} from '../../../src/broker/quorum/storage/control-records.ts'
import {
  decodeQuorumState,
  encodeQuorumState,
} from '../../../src/broker/quorum/storage/quorum-state.ts'
import { RecordSource } from '../../../src/kafka/metadata/image/record-source.fixture.ts'
import { encodeRecordAs } from '../../../src/kafka/metadata/records/framing.ts'
import { soundBatch } from '../batches.ts'
import { Drafts } from '../drafts.ts'
import { sealBatches } from './batches.ts'
import { must, REFUSED, refusing, roundTrip, same } from './target.ts'
import type { Target } from './target.ts'

type AnyMessage = Message<unknown, unknown>

const NOW_MS = 1_700_000_000_000
const INT32_MAX = 2 ** 31 - 1

function draftsOf(prng: Prng): Drafts {
  const topics = [{ name: 'a', id: randomUuid((size) => prng.bytes(size)) }]
  return new Drafts(prng, {
    topics,
    groups: ['g'],
    brokerId: 1,
    batch: () => soundBatch(prng, 'uncompressed', NOW_MS),
  })
}

/** Every record in every version. */
const record = roundTrip<MetadataRecord>({
  name: 'metadata-record',
  seeds(prng) {
    const drafts = draftsOf(prng)
    return Object.entries(recordSchemas).flatMap(([name, schema]) => {
      const [first, last] = schema.versions
      return Array.from({ length: last - first + 1 }, (_, index) => {
        const type = name as MetadataRecordType
        const draft = drafts.of(schema, first + index)
        return encodeRecordAs(metadataRecord(type, draft as never), first + index)
      })
    })
  },
  decode: (input) => decodeRecord(input),
  encode: (value) => encodeRecordAs(value, recordSchemas[value.type].versions[1]),
  errors: [MetadataError],
})

/** Records with a length (uint16) in front of each: what a log of them is folded into. */
const image: Target = {
  name: 'metadata-image',
  seeds: (prng) =>
    [5, 30, 120].map((count) => {
      const source = new RecordSource(prng)
      return Buffer.concat(Array.from({ length: count }, () => withLength(source.next())))
    }),
  memoryMax: (sizeBytes) => 8 * 1024 * 1024 + sizeBytes * 2048,
  read(input) {
    const records: MetadataRecord[] = []
    for (let at = 0; at + 2 <= input.length;) {
      const end = at + 2 + input.readUInt16BE(at)
      if (end > input.length) return 'refused'
      const value = refusing([MetadataError], () => decodeRecord(input.subarray(at + 2, end)))
      if (value === REFUSED) return 'refused'
      records.push(value)
      at = end
    }
    const provenance = { offsetLast: records.length - 1, epoch: 1, timestampMs: NOW_MS }
    const folded = refusing([MetadataError], () => applyRecords(emptyImage, records, provenance))
    return folded === REFUSED ? 'refused' : 'read'
  },
}

function withLength(value: MetadataRecord): Buffer {
  const bytes = encodeRecord(value, METADATA_VERSION_LATEST)
  const length = Buffer.alloc(2)
  length.writeUInt16BE(bytes.length)
  return Buffer.concat([length, bytes])
}

/** A snapshot of the metadata log; `bootstrap.checkpoint` is one as well. */
const snapshot: Target = {
  name: 'metadata-snapshot',
  seeds: (prng) => {
    const source = new RecordSource(prng)
    const values = Array.from({ length: 20 }, () =>
      encodeRecord(source.next(), METADATA_VERSION_LATEST),
    )
    return [0, 1].map((kraftVersion) =>
      Buffer.concat([
        ...encodeSnapshot({
          epoch: 3,
          lastContainedLogTimestampMs: NOW_MS,
          nowMs: NOW_MS,
          controlState: { kraftVersion, voters: kraftVersion === 0 ? null : [VOTER] },
          values,
        }),
      ]),
    )
  },
  seal: sealBatches,
  memoryMax: (sizeBytes) => 16 * 1024 * 1024 + sizeBytes * 2048,
  read(input) {
    const found = decodeSnapshot(input)
    if (typeof found === 'string') return 'refused'
    const records = refusing([MetadataError, QuorumError, RecordsError], () => [...found.records()])
    if (records === REFUSED) return 'refused'
    const again = [
      ...encodeSnapshot({
        epoch: 3,
        lastContainedLogTimestampMs: found.lastContainedLogTimestampMs,
        nowMs: NOW_MS,
        controlState: {
          ...found.controlState,
          kraftVersion: Math.max(found.controlState.kraftVersion, 0),
        },
        values: records.map((value) =>
          encodeRecordAs(value, recordSchemas[value.type].versions[1]),
        ),
      }),
    ]
    const second = decodeSnapshot(Buffer.concat(again))
    if (typeof second === 'string') throw new Error(`encoded again it cannot be read: ${second}`)
    same('the records encoded again', [...second.records()], records)
    return 'read'
  },
}

const VOTER = {
  id: 1,
  directoryId: randomUuid((size) => new Prng(1).bytes(size)),
  endpoints: [{ name: 'CONTROLLER', host: 'localhost', port: 9093 }],
  kraftVersionMin: 0,
  kraftVersionMax: 1,
}

const CONTROL_RECORDS: readonly AnyMessage[] = [
  LeaderChangeMessage,
  SnapshotHeaderRecord,
  SnapshotFooterRecord,
  KRaftVersionRecord,
  VotersRecord,
]

/** Which record (one byte), then its value. */
const controlRecord: Target = {
  name: 'control-record',
  seeds(prng) {
    const drafts = draftsOf(prng)
    return CONTROL_RECORDS.flatMap((message, index) =>
      [0, 1, 2].map(() =>
        Buffer.concat([Buffer.from([index]), message.toBuffer(0, drafts.of(message, 0))]),
      ),
    )
  },
  read(input) {
    const message = CONTROL_RECORDS[input[0] ?? CONTROL_RECORDS.length]
    if (message === undefined) return 'refused'
    const value = refusing([WireError], () => message.decode(new Reader(input.subarray(1)), 0))
    if (value === REFUSED) return 'refused'
    const bytes = refusing([WireError], () => message.toBuffer(0, value))
    if (bytes === REFUSED) return 'read'
    same('encoded again', message.decode(new Reader(bytes), 0), value)
    return 'read'
  },
}

const quorumState = roundTrip({
  name: 'quorum-state',
  isText: true,
  seeds: () =>
    [0, 1].flatMap((version) =>
      [null, { id: 3, directoryId: VOTER.directoryId }].map((votedFor) =>
        Buffer.from(encodeQuorumState({ epoch: 5, leaderId: 2, votedFor }, version, [1, 2, 3])),
      ),
    ),
  decode: (input) => decodeQuorumState(input.toString('utf8')),
  encode: (election) => Buffer.from(encodeQuorumState(election, 1, [])),
  check({ epoch, leaderId, votedFor }) {
    must(epoch >= 0 && epoch <= INT32_MAX, `epoch ${epoch}`)
    for (const id of [leaderId ?? 0, votedFor?.id ?? 0]) must(id >= 0, `replica ${id}`)
  },
})

export const metadataTargets: readonly Target[] = [
  record,
  image,
  snapshot,
  controlRecord,
  quorumState,
]
