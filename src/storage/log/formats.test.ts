/** Every file of a log dir, byte by byte as Apache Kafka 4.x writes and reads it. */
import { afterAll, describe, expect, test } from 'vitest'
import { crc32c } from '#foundation/base'
import {
  decodeEpochCheckpoint,
  decodeOffsetCheckpoint,
  encodeCheckpoint,
  encodeEpochCheckpoint,
} from './dirs/checkpoint-text.ts'
import { readCleanShutdown } from './dirs/markers.ts'
import { addDirectoryId, readMetaProperties, writeMetaProperties } from './dirs/meta-properties.ts'
import { readPartitionMetadata, writePartitionMetadata } from './dirs/partition-metadata.ts'
import { runReadsSync } from './disk/read-steps.ts'
import { LogError } from './errors.ts'
import {
  BY_COORDINATOR,
  batch,
  EPOCH,
  marker,
  numbered,
  openManager,
  realDisk,
  SMALL,
  temporaryDirectory,
  writerOn,
} from './logs.fixture.ts'
import {
  suffixedDirName,
  offsetFileName,
  offsetOfFileName,
  parseSuffixedDirName,
  parsePartitionDirName,
} from './names.ts'
import { newProducerEntry } from './producers/producer-entry.ts'
import { decodeSnapshot, encodeSnapshot } from './producers/producer-snapshot.ts'
import { OffsetIndex } from './segments/offset-index.ts'
import { TimeIndex } from './segments/time-index.ts'
import { TxnIndex } from './segments/txn-index.ts'

/** 0x18bcfe56800 */
const T0 = 1_700_000_000_000
const dir = temporaryDirectory()
afterAll(() => realDisk.removeTree(dir))
const writer = writerOn(realDisk)
const hex = (path: string): string => realDisk.readFile(path).toString('hex')
const text = (path: string): string => realDisk.readFile(path).toString('utf8')

describe('the format of indexes', () => {
  test('an offset index entry is the offset relative to the base and the position, int32 each', () => {
    const path = `${dir}/a.index`
    const index = new OffsetIndex(writer, path, 1000)
    runReadsSync(index.file.open(false))
    index.add(1003, 0x1234)
    index.add(1010, 0x7fffffff)
    index.file.seal()
    expect(hex(path)).toBe('00000003' + '00001234' + '0000000a' + '7fffffff')
  })

  test('a time index entry is the timestamp as int64 and the relative offset as int32', () => {
    const path = `${dir}/a.timeindex`
    const index = new TimeIndex(writer, path, 1000)
    runReadsSync(index.open(false))
    index.add(0x0123_4567_89ab, 1002)
    index.add(0x0123_4567_89ab, 1005) // Not larger: no entry.
    index.add(0x0123_4567_89ac, 1009)
    index.file.seal()
    expect(hex(path)).toBe('00000123456789ab' + '00000002' + '00000123456789ac' + '00000009')
  })

  test('an aborted transaction is 34 bytes: version, producer, first, last, last stable offset', () => {
    const path = `${dir}/a.txnindex`
    const index = new TxnIndex(writer, path)
    runReadsSync(index.file.open(false))
    index.add({ producerId: 7, firstOffset: 100, lastOffset: 110, lastStableOffset: 111 })
    index.file.writePending()
    expect(hex(path)).toBe(
      '0000' + '0000000000000007' + '0000000000000064' + '000000000000006e' + '000000000000006f',
    )
  })

  test('the zeros after the entries of a preallocated index are not read as entries', () => {
    const path = `${dir}/b.index`
    const bytes = Buffer.alloc(8 * 1000)
    for (let i = 0; i < 300; i++) {
      bytes.writeInt32BE(i * 10 + 9, i * 8)
      bytes.writeInt32BE((i + 1) * 100, i * 8 + 4)
    }
    realDisk.writeFile(path, bytes)
    const index = new OffsetIndex(writer, path, 0)
    expect(runReadsSync(index.floor(1_000_000, false))).toEqual({ offset: 2999, position: 30_000 })
    expect(runReadsSync(index.floor(9, false))).toEqual({ offset: 9, position: 100 })
    expect(runReadsSync(index.floor(8, false))).toBeNull()
    expect(index.file.count).toBe(300)
    index.file.seal()
    expect(realDisk.stat(path)?.sizeBytes).toBe(2400)
  })
})

describe('producer snapshots', () => {
  const entry = {
    ...newProducerEntry(5, 0),
    epoch: 2,
    coordinatorEpoch: 4,
    lastTimestampMs: 1000,
    currentTxnFirstOffset: 77,
  }
  entry.batches.push({ lastSequence: 9, lastOffset: 80, offsetDelta: 3, timestampMs: 1000 })
  const golden =
    '0001' +
    'CRC32C00' +
    '00000001' +
    '0000000000000005' +
    '0002' +
    '00000009' +
    '0000000000000050' +
    '00000003' +
    '00000000000003e8' +
    '00000004' +
    '000000000000004d'

  test('have version 1, a CRC-32C of the rest, a count, and 46 bytes for each entry', () => {
    const bytes = encodeSnapshot([entry])
    const body = Buffer.from(golden.slice(12), 'hex')
    const crc = crc32c(body).toString(16).padStart(8, '0')
    expect(bytes.toString('hex')).toBe(golden.replace('CRC32C00', crc))
    expect(decodeSnapshot(bytes, 0)).toEqual([entry])
  })

  test('take ten bytes when empty, and store no batch for a producer that has written only markers', () => {
    expect(encodeSnapshot([]).length).toBe(10)
    const marked = { ...newProducerEntry(5, 0), epoch: 1, coordinatorEpoch: 3 }
    const bytes = encodeSnapshot([marked])
    expect(bytes.readBigInt64BE(24)).toBe(-1n)
    expect(decodeSnapshot(bytes, 0)).toEqual([marked])
  })

  test('are rejected if any bit is flipped or any byte is missing', () => {
    const bytes = encodeSnapshot([entry])
    for (let i = 0; i < bytes.length * 8; i++) {
      const damaged = Buffer.from(bytes)
      damaged[i >> 3] = (damaged[i >> 3] ?? 0) ^ (1 << (i & 7))
      expect(decodeSnapshot(damaged, 0)).toBeNull()
    }
    for (let length = 0; length < bytes.length; length++) {
      expect(decodeSnapshot(bytes.subarray(0, length), 0)).toBeNull()
    }
  })
})

describe('checkpoint files', () => {
  test('have a version, a count, and one entry per line', () => {
    expect(encodeCheckpoint(['orders 0 15', 'a-b 3 0'])).toBe('0\n2\norders 0 15\na-b 3 0\n')
    expect(encodeCheckpoint([])).toBe('0\n0\n')
    expect(
      encodeEpochCheckpoint([
        { epoch: 0, startOffset: 0 },
        { epoch: 4, startOffset: 17 },
      ]),
    ).toBe('0\n2\n0 0\n4 17\n')
  })

  test('are rejected if they differ from the format in any way', () => {
    expect(decodeOffsetCheckpoint('0\n2\norders 0 15\na-b 3 0\n')).toEqual(
      new Map([
        ['orders-0', 15],
        ['a-b-3', 0],
      ]),
    )
    expect(decodeOffsetCheckpoint('0\n0\n')).toEqual(new Map())
    const bad = [
      '',
      '1\n0\n',
      '0\n',
      '0\n2\norders 0 15\n',
      '0\n1\norders 0\n',
      '0\n1\norders 0 15 2\n',
      '0\n1\na 0 1\nb 0 1\n',
      '0\n1\na x 1\n',
      '0\n1\na 0 -1\n',
      '0\n1\na 1e9 1\n',
      '0\n1\na 0x1 1\n',
      '0\n1\na 2147483648 1\n',
      '0\n1\na 0 9007199254740992\n',
      '0\n-1\n',
      '\0\0\0\0',
    ]
    for (const text of bad) expect(decodeOffsetCheckpoint(text), JSON.stringify(text)).toBeNull()
    expect(decodeEpochCheckpoint('0\n2\n0 0\n4 17\n')).toEqual([
      { epoch: 0, startOffset: 0 },
      { epoch: 4, startOffset: 17 },
    ])
    const badEpochs = [
      '0\n2\n4 17\n0 0\n',
      '0\n2\n0 5\n1 5\n',
      '0\n1\n-1 0\n',
      '0\n2\n0 5\n1.5 6\n',
      '0\n1\n2147483648 0\n',
    ]
    for (const text of badEpochs)
      expect(decodeEpochCheckpoint(text), JSON.stringify(text)).toBeNull()
  })
})

describe('names and small files', () => {
  test('segment files are named by twenty digits', () => {
    expect(offsetFileName(0, '.log')).toBe('00000000000000000000.log')
    expect(offsetFileName(9_007_199_254_740_991, '.timeindex')).toBe(
      '00009007199254740991.timeindex',
    )
    expect(offsetOfFileName('00000000000000000123.log', '.log')).toBe(123)
    expect(offsetOfFileName('00000000000000000123.log.deleted', '.log')).toBeNull()
    expect(offsetOfFileName('123.log', '.log')).toBeNull()
  })

  test('directories are named by topic and partition, and stay within the length limit when they are renamed', () => {
    expect(parsePartitionDirName('a-b-12')).toEqual({ topic: 'a-b', partition: 12 })
    for (const name of ['lost+found', '-1', 'a-', 'a-01', 'a-1x', 'a-2147483648', 'highwater'])
      expect(parsePartitionDirName(name)).toBeNull()
    const id = 'f'.repeat(32)
    for (const fate of ['delete', 'stray'] as const) {
      const name = suffixedDirName({ topic: 't'.repeat(249), partition: 12 }, id, fate)
      expect(name.length).toBe(255)
      expect(name.endsWith(`-12.${id}-${fate}`)).toBe(true)
      expect(parseSuffixedDirName(name)).toMatchObject({ partition: 12, suffix: fate })
      expect(parsePartitionDirName(name)).toBeNull()
    }
    const short = suffixedDirName({ topic: 'a-b', partition: 0 }, id, 'stray')
    expect(short).toBe(`a-b-0.${id}-stray`)
    // Similar names that a person might choose do not match.
    for (const name of ['topic-delete', 'orders-0.old-delete', `orders.${id}-delete`, `a-0.${id}`])
      expect(parseSuffixedDirName(name)).toBeNull()
  })

  test('partition.metadata has two lines and no newline at its end', async () => {
    await writePartitionMetadata(realDisk, dir, 'Yda3nY5TQeqEnZv5zk0u2A')
    expect(text(`${dir}/partition.metadata`)).toBe('version: 0\ntopic_id: Yda3nY5TQeqEnZv5zk0u2A')
    expect(readPartitionMetadata(realDisk, dir)).toBe('Yda3nY5TQeqEnZv5zk0u2A')
    realDisk.writeFile(`${dir}/partition.metadata`, Buffer.from('version: 0\ntopic_id: Yda3nY5'))
    expect(readPartitionMetadata(realDisk, dir)).toBeNull()
  })

  test('meta.properties is read with the escapes of java.util.Properties', async () => {
    const meta = {
      clusterId: 'Yda3nY5TQeqEnZv5zk0u2A',
      nodeId: 3,
      directoryId: 'mE0v0rBzQ0uB2wYbb5P6VQ',
    }
    await writeMetaProperties(realDisk, dir, meta)
    expect(
      text(`${dir}/meta.properties`)
        .split('\n')
        .filter((line) => !line.startsWith('#')),
    ).toEqual([
      'version=1',
      'cluster.id=Yda3nY5TQeqEnZv5zk0u2A',
      'node.id=3',
      'directory.id=mE0v0rBzQ0uB2wYbb5P6VQ',
      '',
    ])
    expect(readMetaProperties(realDisk, dir)).toEqual({ version: 1, ...meta })
    for (const clusterId of ['my-cluster-id', ' a=b: #!\\ \n node.id=7', 'Köln 🌊']) {
      await writeMetaProperties(realDisk, dir, { ...meta, clusterId })
      expect(readMetaProperties(realDisk, dir)).toEqual({ version: 1, ...meta, clusterId })
    }
    const java = '#\n#Fri Nov 22 18:00:00 UTC 2026\ncluster.id=a\\:b\nversion=0\nbroker.id=7\n'
    realDisk.writeFile(`${dir}/meta.properties`, Buffer.from(java))
    expect(readMetaProperties(realDisk, dir)).toEqual({
      version: 0,
      clusterId: 'a:b',
      nodeId: 7,
      directoryId: null,
    })
    realDisk.writeFile(
      `${dir}/meta.properties`,
      Buffer.from('version=1\nnode.id=x\ncluster.id=a\n'),
    )
    expect(() => readMetaProperties(realDisk, dir)).toThrow('node.id x')
    realDisk.writeFile(`${dir}/meta.properties`, Buffer.from('version=1\ncluster.id=\\u00e\n'))
    expect(() => readMetaProperties(realDisk, dir)).toThrow(LogError)
  })

  test('a meta.properties from before Apache Kafka 3.7 gets a directory id, and keeps all else', async () => {
    const id = 'mE0v0rBzQ0uB2wYbb5P6VQ'
    for (const [before, end] of [
      [
        '#\n#Fri Nov 22 18:00:00 UTC 2023\nnode.id=3\nversion=1\ncluster.id=a\\:b\nown=\u00e9\n',
        '',
      ],
      ['version=0\r\nbroker.id=3\r\ncluster.id=a\\:b', '\n'],
    ] as const) {
      const bytes = Buffer.from(before, 'latin1')
      realDisk.writeFile(`${dir}/meta.properties`, bytes)
      await addDirectoryId(realDisk, dir, id)
      const added = Buffer.from(`${end}directory.id=${id}\n`)
      expect(realDisk.readFile(`${dir}/meta.properties`)).toEqual(Buffer.concat([bytes, added]))
      const meta = { clusterId: 'a:b', nodeId: 3, directoryId: id }
      expect(readMetaProperties(realDisk, dir)).toMatchObject(meta)
    }
  })

  test('.kafka_cleanshutdown marks a clean shutdown whatever it contains', () => {
    realDisk.writeFile(`${dir}/.kafka_cleanshutdown`, Buffer.alloc(0))
    expect(readCleanShutdown(realDisk, dir)).toEqual({ clean: true, brokerEpoch: null })
    realDisk.writeFile(`${dir}/.kafka_cleanshutdown`, Buffer.from('{"version":0,"brokerEpoch":42}'))
    expect(readCleanShutdown(realDisk, dir)).toEqual({ clean: true, brokerEpoch: 42 })
    realDisk.writeFile(
      `${dir}/.kafka_cleanshutdown`,
      Buffer.from('"brokerEpoch":99999999999999999'),
    )
    expect(readCleanShutdown(realDisk, dir)).toEqual({ clean: true, brokerEpoch: null })
  })
})

describe('a partition after a clean shutdown', () => {
  test('has the same files and contents as in Apache Kafka', async () => {
    const path = temporaryDirectory()
    const { manager } = await openManager(path)
    const log = await manager.openOrCreate('orders', 0, 'Yda3nY5TQeqEnZv5zk0u2A', {
      ...SMALL,
      segmentBytes: 700,
    })
    log.append(batch({ timestampMs: T0 + 10 }), EPOCH)
    log.append(
      numbered(9, 0, { timestampMs: T0 + 30, transactional: true, valueBytes: 200 }),
      EPOCH,
    )
    log.append(batch({ timestampMs: T0 + 20 }), { leaderEpoch: 2 })
    log.append(marker(9, false), { ...BY_COORDINATOR, leaderEpoch: 2 })
    log.append(batch({ timestampMs: T0 + 40, valueBytes: 100 }), { leaderEpoch: 2 })
    log.append(batch({ timestampMs: T0 + 50, valueBytes: 100 }), { leaderEpoch: 2 })
    await manager.close({ brokerEpoch: 8 })

    const at = `${path}/orders-0`
    expect(
      realDisk
        .list(at)
        .map(({ name }) => name)
        .sort(),
    ).toEqual([
      '00000000000000000000.index',
      '00000000000000000000.log',
      '00000000000000000000.timeindex',
      '00000000000000000000.txnindex',
      '00000000000000000005.index',
      '00000000000000000005.log',
      '00000000000000000005.snapshot',
      '00000000000000000005.timeindex',
      '00000000000000000006.snapshot',
      'leader-epoch-checkpoint',
      'partition.metadata',
    ])
    // Sizes: 61 header bytes and the records. The third batch begins 88 + 270 bytes after the
    // first.
    expect(hex(`${at}/00000000000000000000.index`)).toBe('00000002' + '00000166')
    // Two entries: the largest timestamp at the offset index entry (second batch), and at the roll
    // (fifth batch).
    expect(hex(`${at}/00000000000000000000.timeindex`)).toBe(
      '0000018bcfe5681e' + '00000001' + '0000018bcfe56828' + '00000004',
    )
    expect(hex(`${at}/00000000000000000000.txnindex`)).toBe(
      '0000' + '0000000000000009' + '0000000000000001' + '0000000000000003' + '0000000000000004',
    )
    expect(text(`${at}/leader-epoch-checkpoint`)).toBe('0\n2\n0 0\n2 2\n')
    expect(text(`${path}/recovery-point-offset-checkpoint`)).toBe('0\n1\norders 0 6\n')
    expect(text(`${path}/log-start-offset-checkpoint`)).toBe('0\n0\n')
    expect(text(`${path}/.kafka_cleanshutdown`)).toBe('{"version":0,"brokerEpoch":8}')
    realDisk.removeTree(path)
  })
})
