/** The loads under which the server is the limit. bench/README.md describes them. */
import type { Codec } from '#kafka/records'
import { MIB } from '../lib/figures.ts'
import { produceFrame } from '../lib/frames.ts'
import { pump } from '../lib/pump.ts'
import { eventBatch } from './events.ts'
import { checkAcknowledged, Consumer } from './replay.ts'
import type { ProduceVersion } from './replay.ts'
import type { Flushing, Partition, Stage } from './stage.ts'

/** Puts a load on its server for a while. Tells `count` the records that each answer acknowledges or holds. */
export type Drive = (durationMs: number, count: (records: number) => void) => Promise<unknown>

export interface Load {
  /** What `--loads` is matched with. */
  readonly name: string
  readonly title: string
  /** Makes the topic and the requests, and writes what is to be read. */
  readonly prepare: (stage: Stage, backlogBytes: number) => Promise<Drive>
}

const BATCH_RECORDS = 75
const PRODUCERS = 6
const IN_FLIGHT = 5
const WIDTH = 32
const READERS = 8
const FOLLOWERS = 50
const FOLLOWED_BATCH_RECORDS = 10
/** A processor learns the branches of one batch that it decompresses over and over. */
const DIFFERENT_BATCHES = 8

export const LOADS: readonly Load[] = [
  { name: 'plain', title: 'batches of 75 records', prepare: batches('uncompressed') },
  { name: 'lz4', title: 'the same with lz4', prepare: batches('lz4') },
  { name: 'snappy', title: 'the same with snappy', prepare: batches('snappy') },
  { name: 'gzip', title: 'the same with gzip', prepare: batches('gzip') },
  { name: 'zstd', title: 'the same with zstd', prepare: batches('zstd') },
  { name: 'zstd-large', title: 'zstd, batches of 2,000', prepare: batches('zstd', 2000) },
  { name: 'single', title: '200 connections, one record at a time', prepare: singleRecords },
  { name: 'wide', title: '32 partitions in a request, 2 records each', prepare: wideRequests },
  { name: 'scattered', title: 'the same, 32 of 96, with Produce v7', prepare: scatteredRequests },
  { name: 'follow', title: '50 consumers follow one partition', prepare: followers },
  { name: 'backlog', title: '8 consumers at different places of a backlog', prepare: backlog },
  { name: 'recent', title: '8 consumers read the same recent MiB', prepare: recent(BATCH_RECORDS) },
  { name: 'recent-single', title: 'the same, one record in each batch', prepare: recent(1) },
]

/**
 * Loads of {@link LOADS} on the settings of a single node that nobody has changed. Highwater then
 * flushes before it acknowledges, and Apache Kafka does not.
 */
export const DEFAULT_LOADS = withFlushing('default', 'byDefault')

/** The same loads with equal durability: every replica of both products flushes each write. */
export const FLUSH_LOADS = withFlushing('flush', 'always')

function withFlushing(suffix: string, flushing: keyof Flushing): readonly Load[] {
  const flushingOn = (stage: Stage): Stage => ({
    ...stage,
    topic: (name, partitions, configs) =>
      stage.topic(`${name}-${suffix}`, partitions, { ...configs, ...stage.flushing[flushing] }),
  })
  return LOADS.filter(({ name }) => ['plain', 'zstd', 'single', 'wide'].includes(name)).map(
    ({ name, title, prepare }) => ({
      name: `${name}-${suffix}`,
      title: title.replace('the same', 'batches of 75'),
      prepare: (stage, backlogBytes) => prepare(flushingOn(stage), backlogBytes),
    }),
  )
}

/** Retention leaves little more than the active segment, so a run of any length needs the same disk. */
export function bounded(segmentBytes: number) {
  return {
    'segment.bytes': String(segmentBytes),
    'retention.bytes': String(16 * MIB),
    'file.delete.delay.ms': '0',
  }
}

function writtenTopic(stage: Stage): Promise<Partition[]> {
  return stage.topic('limit-written', PRODUCERS, bounded(128 * MIB))
}

/** Each connection writes to a partition of its own. */
function batches(codec: Codec, count = BATCH_RECORDS): Load['prepare'] {
  return async (stage) => {
    const all = await Promise.all(
      Array.from({ length: DIFFERENT_BATCHES }, (_, index) =>
        eventBatch(count, codec, index * count),
      ),
    )
    const targets = (await writtenTopic(stage)).map((partition) => [partition])
    return producers(targets, all, count, IN_FLIGHT)
  }
}

async function singleRecords(stage: Stage): Promise<Drive> {
  const partitions = await writtenTopic(stage)
  const targets = Array.from({ length: 200 }, (_, index) => [
    partitions[index % PRODUCERS] as Partition,
  ])
  return producers(targets, [await eventBatch(1)], 1, 1)
}

/** Each connection writes to all partitions that its node leads. */
async function wideRequests(stage: Stage): Promise<Drive> {
  const partitions = await stage.topic('limit-wide', WIDTH * stage.nodes, bounded(32 * MIB))
  return producers(byLeader(partitions), [await eventBatch(2)], 2, IN_FLIGHT)
}

/** Each request has another third of the partitions that its node leads, as with keyed records. */
async function scatteredRequests(stage: Stage): Promise<Drive> {
  const partitions = await stage.topic(
    'limit-scattered',
    3 * WIDTH * stage.nodes,
    bounded(32 * MIB),
  )
  const batch = await eventBatch(2)
  const lanes = byLeader(partitions).map((led, connection): Lane => {
    const { topic, port } = led[0] as Partition
    const frames = Array.from({ length: led.length }, (_, request) => {
      // The step is a prime, so the partitions of a request all differ.
      const first = 11 * (request + connection * IN_FLIGHT)
      const indexes = Array.from(
        { length: WIDTH },
        (_, at) => (led[(first + 7 * at) % led.length] as Partition).index,
      )
      return produceFrame(topic, indexes, batch, -1, 7)
    })
    return { topic, port, frames, version: 7, width: WIDTH, sent: 0 }
  })
  return replay(lanes, 2, IN_FLIGHT)
}

/** For each producer, the partitions that one node leads. */
function byLeader(partitions: readonly Partition[]): Partition[][] {
  const led = [...Map.groupBy(partitions, ({ port }) => port).values()]
  return Array.from({ length: PRODUCERS }, (_, index) => led[index % led.length] as Partition[])
}

/** A connection, and the Produce requests that it sends in turn. */
interface Lane {
  readonly topic: string
  readonly port: number
  readonly frames: readonly Buffer[]
  readonly version: ProduceVersion
  /** The partitions in each request. */
  readonly width: number
  sent: number
}

/**
 * @param targets the partitions that each connection writes to, which have one leader
 * @param goesOn is asked before each request
 */
export function producers(
  targets: readonly (readonly Partition[])[],
  all: readonly Buffer[],
  batchRecords: number,
  inFlight: number,
  goesOn?: () => boolean,
): Drive {
  const lanes = targets.map((partitions): Lane => {
    const { topic, port } = partitions[0] as Partition
    const indexes = partitions.map(({ index }) => index)
    const frames = all.map((batch) => produceFrame(topic, indexes, batch))
    return { topic, port, frames, version: 9, width: indexes.length, sent: 0 }
  })
  return replay(lanes, batchRecords, inFlight, goesOn)
}

function replay(
  lanes: readonly Lane[],
  batchRecords: number,
  inFlight: number,
  goesOn = () => true,
): Drive {
  return (durationMs, count) =>
    pump({
      port: lanes.map(({ port }) => port),
      connections: lanes.length,
      inFlight,
      durationMs,
      next(connection) {
        const lane = lanes[connection] as Lane
        return goesOn() ? (lane.frames[lane.sent++ % lane.frames.length] as Buffer) : null
      },
      check(sample, _sizeBytes, connection) {
        const { topic, width, version } = lanes[connection] as Lane
        checkAcknowledged(sample, topic, width, version)
        count(width * batchRecords)
      },
    })
}

/** @param after gives a consumer's next offset from the one behind the records that it has got */
function consumers(
  port: number,
  all: readonly Consumer[],
  after: (offset: number) => number,
): Drive {
  return (durationMs, count) =>
    pump({
      port,
      connections: all.length,
      inFlight: 1,
      durationMs,
      next: (connection) => (all[connection] as Consumer).request(),
      check(sample, _sizeBytes, connection) {
        const consumer = all[connection] as Consumer
        const records = consumer.recordsIn(sample)
        consumer.offset = after(consumer.offset + records)
        count(records)
      },
    })
}

/** One producer writes a batch at a time, until the last consumer has had its last answer. */
async function followers(stage: Stage): Promise<Drive> {
  const [partition] = (await stage.topic('limit-followed', 1, bounded(128 * MIB))) as [Partition]
  const batch = await eventBatch(FOLLOWED_BATCH_RECORDS)
  const all = Array.from(
    { length: FOLLOWERS },
    () => new Consumer(partition, batch.length, FOLLOWED_BATCH_RECORDS),
  )
  const read = consumers(partition.port, all, (offset) => offset)
  return async (durationMs, count) => {
    const logEnd = await partition.logEnd()
    for (const consumer of all) consumer.offset = logEnd
    let isRead = true
    const write = producers([[partition]], [batch], FOLLOWED_BATCH_RECORDS, 1, () => isRead)
    const reading = read(durationMs, count).finally(() => (isRead = false))
    await Promise.all([reading, write(Infinity, () => {})])
  }
}

/** A partition of at least `sizeBytes`, and its readers. What an earlier run has written is used again. */
async function filled(stage: Stage, topic: string, batchRecords: number, sizeBytes: number) {
  const [partition] = (await stage.topic(topic, 1, { 'retention.bytes': '-1' })) as [Partition]
  const batch = await eventBatch(batchRecords)
  const count = Math.ceil(sizeBytes / batch.length)
  let missing = count - (await partition.logEnd()) / batchRecords
  const targets = Array.from({ length: PRODUCERS }, () => [partition])
  await producers(
    targets,
    [batch],
    batchRecords,
    IN_FLIGHT,
    () => missing-- > 0,
  )(Infinity, () => {})
  const readers = Array.from(
    { length: READERS },
    () => new Consumer(partition, batch.length, batchRecords),
  )
  return { port: partition.port, readers, count }
}

/** The consumers begin at even distances, and go back to the start when they reach the end. */
async function backlog(stage: Stage, sizeBytes: number): Promise<Drive> {
  const { port, readers, count } = await filled(stage, 'limit-backlog', BATCH_RECORDS, sizeBytes)
  let turns = 0
  const read = consumers(port, readers, (offset) => (offset < count * BATCH_RECORDS ? offset : 0))
  return (durationMs, onRecords) => {
    // They are spread anew for each turn: consumers that have caught up with each other share their reads.
    const shift = (turns++ * 0.382) % 1
    for (const [index, reader] of readers.entries())
      reader.offset = Math.floor(((index + shift) / READERS) * count) * BATCH_RECORDS
    return read(durationMs, onRecords)
  }
}

function recent(batchRecords: number): Load['prepare'] {
  return async (stage) => {
    const { port, readers } = await filled(stage, `limit-recent-${batchRecords}`, batchRecords, MIB)
    return consumers(port, readers, () => 0)
  }
}
