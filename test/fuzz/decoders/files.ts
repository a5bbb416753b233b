/** The small files of log dirs and partitions: checkpoints, snapshots, identities, names. */
import { crc32c, partitionName, randomUuid, uuidFromBytes } from '#foundation/base'
import type { Prng } from '#foundation/base'
import { encodeMetaProperties, LogError } from '#storage/log'
import { SnapshotStore } from '../../../src/libraries/embedded-log/snapshot-store.ts'
import {
  decodeEpochCheckpoint,
  decodeOffsetCheckpoint,
  encodeCheckpoint,
  encodeEpochCheckpoint,
} from '../../../src/storage/log/dirs/checkpoint-text.ts'
import { readCleanShutdown } from '../../../src/storage/log/dirs/markers.ts'
import { readMetaProperties } from '../../../src/storage/log/dirs/meta-properties.ts'
import {
  readPartitionMetadata,
  encodePartitionMetadata,
} from '../../../src/storage/log/dirs/partition-metadata.ts'
import {
  CLEAN_SHUTDOWN_FILE,
  META_PROPERTIES,
  offsetFileName,
  offsetOfFileName,
  PARTITION_METADATA,
  parsePartitionDirName,
} from '../../../src/storage/log/names.ts'
import { newProducerEntry } from '../../../src/storage/log/producers/producer-entry.ts'
import {
  decodeSnapshot,
  encodeSnapshot,
} from '../../../src/storage/log/producers/producer-snapshot.ts'
import { MemoryDisk } from './memory-disk.ts'
import { must, REFUSED, refusing, roundTrip, same } from './target.ts'
import type { Target } from './target.ts'

const DIR = 'dir'
const INT32_MAX = 2 ** 31 - 1

function text(...contents: string[]): Buffer[] {
  return contents.map((content) => Buffer.from(content))
}

function diskWith(name: string, bytes: Buffer): MemoryDisk {
  return new MemoryDisk({ [`${DIR}/${name}`]: bytes })
}

const epochCheckpoint = roundTrip({
  name: 'epoch-checkpoint',
  isText: true,
  seeds: () =>
    [
      [],
      [[0, 0]],
      [
        [0, 0],
        [1, 10],
        [5, 9_000_000_000],
      ],
    ].map((rows) =>
      Buffer.from(
        encodeEpochCheckpoint(rows.map(([epoch = 0, startOffset = 0]) => ({ epoch, startOffset }))),
      ),
    ),
  decode: (input) => decodeEpochCheckpoint(input.toString('utf8')),
  encode: (entries) => Buffer.from(encodeEpochCheckpoint(entries)),
  check(entries) {
    for (const { epoch, startOffset } of entries) {
      must(Number.isInteger(epoch) && epoch >= 0 && epoch <= INT32_MAX, `epoch ${epoch}`)
      must(Number.isSafeInteger(startOffset) && startOffset >= 0, `offset ${startOffset}`)
    }
  },
})

/** Recovery points, log starts and high watermarks have one format. */
const offsetCheckpoint = roundTrip({
  name: 'offset-checkpoint',
  isText: true,
  seeds: () => text(encodeCheckpoint([]), encodeCheckpoint(['t 0 5', 'a.b_c 17 9000000000'])),
  decode: (input) => decodeOffsetCheckpoint(input.toString('utf8')),
  encode: (offsets) => {
    const lines = [...offsets].map(([name, offset]) => {
      const dash = name.lastIndexOf('-')
      return `${name.slice(0, dash)} ${name.slice(dash + 1)} ${offset}`
    })
    return Buffer.from(encodeCheckpoint(lines))
  },
  check(offsets) {
    for (const [name, offset] of offsets) {
      must(parsePartitionDirName(name) !== null, `the name of no partition: ${name}`)
      must(Number.isSafeInteger(offset) && offset >= 0, `offset ${offset}`)
    }
  },
})

const cleanShutdown: Target = {
  name: 'clean-shutdown',
  isText: true,
  seeds: () => text('{"version":0,"brokerEpoch":12}'),
  read(input) {
    const { clean, brokerEpoch } = readCleanShutdown(diskWith(CLEAN_SHUTDOWN_FILE, input), DIR)
    must(clean, 'the file is there')
    if (brokerEpoch === null) return 'refused'
    must(Number.isSafeInteger(brokerEpoch) && brokerEpoch >= 0, `broker epoch ${brokerEpoch}`)
    return 'read'
  },
}

const producerSnapshot = roundTrip({
  name: 'producer-snapshot',
  seeds: (prng) =>
    [0, 1, 30].map((count) => {
      const entries = Array.from({ length: count }, (_, id) => ({
        ...newProducerEntry(id, 0),
        epoch: prng.int(0, 9),
        lastTimestampMs: 1_700_000_000_000,
        currentTxnFirstOffset: prng.int(-1, 50),
        batches: [
          {
            lastSequence: 4,
            lastOffset: prng.int(4, 99),
            offsetDelta: 4,
            timestampMs: 1_700_000_000_000,
          },
        ],
      }))
      return encodeSnapshot(entries)
    }),
  decode: (input) => decodeSnapshot(input, 0),
  encode: encodeSnapshot,
  seal: (input) => {
    if (input.length >= 10) input.writeUInt32BE(crc32c(input, 6), 2)
  },
})

/** Whose log dir it is. */
const metaProperties: Target = {
  name: 'meta-properties',
  isText: true,
  seeds: (prng) => [
    Buffer.from(
      encodeMetaProperties({
        clusterId: 'abc-DEF_123',
        nodeId: 3,
        directoryId: randomUuid((size) => prng.bytes(size)),
      }),
    ),
    ...text('#\nversion=1\ncluster.id=c\nnode.id=1\ndirectory.id=AAAAAAAAAAAAAAAAAAAAAQ\n'),
  ],
  read(input) {
    const found = refusing([LogError], () =>
      readMetaProperties(diskWith(META_PROPERTIES, input), DIR),
    )
    if (found === REFUSED || found === null) return 'refused'
    must(Number.isInteger(found.nodeId) && found.nodeId <= INT32_MAX, `node ${found.nodeId}`)
    return 'read'
  },
}

const partitionMetadata: Target = {
  name: 'partition-metadata',
  isText: true,
  seeds: (prng) => [Buffer.from(`version: 0\ntopic_id: ${uuidFromBytes(prng.bytes(16))}`)],
  read(input) {
    const topicId = readPartitionMetadata(diskWith(PARTITION_METADATA, input), DIR)
    if (topicId === null) return 'refused'
    const again = new MemoryDisk()
    again.writeFile(`${DIR}/partition.metadata`, encodePartitionMetadata(topicId))
    same('what was written again', readPartitionMetadata(again, DIR), topicId)
    return 'read'
  },
}

const SNAPSHOT_OFFSET = 42

/** A program's snapshot beside its embedded log. */
const stateSnapshot: Target = {
  name: 'state-snapshot',
  seeds: (prng) => [0, 1, 300].map((size) => stateFile(prng.bytes(size))),
  seal: (input) => {
    if (input.length >= 28) input.writeUInt32BE(crc32c(input, 12), 8)
  },
  read(input) {
    const name = `snapshot-${offsetFileName(SNAPSHOT_OFFSET, '')}`
    const store = new SnapshotStore(diskWith(name, input), DIR)
    store.open()
    const state = store.readAtOnce(0, 100)
    if (state === null) return 'refused'
    same('the offset', state.offset, SNAPSHOT_OFFSET)
    same('the data', Buffer.from(state.data), input.subarray(28))
    return 'read'
  },
}

function stateFile(data: Buffer): Buffer {
  const bytes = Buffer.concat([Buffer.from('HWSNAP\0\u0001', 'latin1'), Buffer.alloc(20), data])
  bytes.writeBigInt64BE(BigInt(SNAPSHOT_OFFSET), 12)
  bytes.writeBigInt64BE(BigInt(data.length), 20)
  bytes.writeUInt32BE(crc32c(bytes, 12), 8)
  return bytes
}

/** Names of files and directories say which log they belong to. */
const names: Target = {
  name: 'names',
  isText: true,
  seeds: (prng: Prng) =>
    text(partitionName('a-b', 0), offsetFileName(prng.int(0, 1e9), '.log'), '__x.y-2147483647'),
  read(input) {
    const name = input.toString('utf8')
    const offset = offsetOfFileName(name, '.log')
    const partition = parsePartitionDirName(name)
    if (offset !== null && Number.isSafeInteger(offset)) {
      same('the file name', offsetFileName(offset, '.log'), name)
    }
    if (partition !== null) {
      same('the directory name', partitionName(partition.topic, partition.partition), name)
      must(partition.topic !== '', 'a topic without a name')
      must(partition.partition <= INT32_MAX, `partition ${partition.partition}`)
    }
    return offset === null && partition === null ? 'refused' : 'read'
  },
}

export const fileTargets: readonly Target[] = [
  epochCheckpoint,
  offsetCheckpoint,
  cleanShutdown,
  producerSnapshot,
  metaProperties,
  partitionMetadata,
  stateSnapshot,
  names,
]
