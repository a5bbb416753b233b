/**
 * Metrics of replicated state machines that have stopped, based on the records that their instances
 * have written. A scrape never waits for the disk: it starts to read the new records, and the next
 * scrape reports them.
 */
import { MACHINE_STOPS, MachineStops } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import { contain, nextTurn } from '#foundation/io'
import type { Samples } from '#foundation/io'
import { readRecords, RecordsError, wholeBatches } from '#kafka/records'
import { LogError } from '#storage/log'
import { findLeaderAwaitingHighWatermark } from '#broker/partition-leader'
import type { Broker } from '../services.ts'
import { leaderOffsets } from './exporter/leader-offsets.ts'

const READ_BYTES = 32 * 1024
/** For each log and scrape. */
const READS_MAX = 128

interface Watch {
  readonly stops: MachineStops
  readonly leaderEpoch: number
}

export function registerMachineMetrics(broker: Broker): void {
  const watcher = new StopWatcher(broker)
  broker.io.telemetry.metrics.register({
    name: 'highwater_state_machine_stopped_offset',
    help: "The offset at which a replicated log's state machine has stopped, with the error's code",
    kind: 'gauge',
    labels: ['log', 'code'],
    collect: () => watcher.samples(),
  })
}

class StopWatcher {
  readonly #broker: Broker
  /** One for each log whose partition of stops this node led at the last scrape. */
  #watches = new Map<Uuid, Watch>()
  #isReading = false

  constructor(broker: Broker) {
    this.#broker = broker
  }

  *samples(): Samples {
    const broker = this.#broker
    const { topics } = broker.image()
    const watches = new Map<Uuid, Watch>()
    const behind = new Map<Uuid, Watch>()
    for (const topic of topics) {
      yield null
      if (!topic.name.endsWith(MACHINE_STOPS.suffix)) continue
      const log = topic.name.slice(0, -MACHINE_STOPS.suffix.length)
      const partition = topic.partitions[MACHINE_STOPS.partition]
      if (partition?.leader !== broker.nodeId || topics.byName(log) === undefined) continue
      const { leaderEpoch } = partition
      const known = this.#watches.get(topic.id)
      const watch =
        known?.leaderEpoch === leaderEpoch ? known : { stops: new MachineStops(), leaderEpoch }
      watches.set(topic.id, watch)
      const ends = leaderOffsets(broker, topic, partition)
      if (ends !== null) watch.stops.seek(ends.logStart, ends.highWatermark)
      if (ends === null || watch.stops.end < ends.highWatermark) behind.set(topic.id, watch)
      const stop = watch.stops.newest
      if (stop !== null) yield { labels: { log, code: stop.code }, value: stop.offset }
    }
    this.#watches = watches
    if (!this.#isReading && behind.size > 0)
      contain(broker.io.telemetry, 'the metrics of state machines', () => this.#readAll(behind))
  }

  async #readAll(watches: ReadonlyMap<Uuid, Watch>): Promise<void> {
    this.#isReading = true
    try {
      for (const [topicId, { stops }] of watches) {
        for (let count = 0; count < READS_MAX && (await this.#read(topicId, stops)); count++)
          await nextTurn(this.#broker.io.clock)
      }
    } finally {
      this.#isReading = false
    }
  }

  /** False if there is no more to read now. */
  async #read(topicId: Uuid, stops: MachineStops): Promise<boolean> {
    try {
      const partition = await findLeaderAwaitingHighWatermark(
        this.#broker,
        { topicId },
        MACHINE_STOPS.partition,
        undefined,
      )
      // A topic with retention belongs to no log.
      if (typeof partition === 'number' || partition.log.config.retentionMs !== -1) return false
      const { log, highWatermark: offsetEndMax } = partition
      stops.seek(log.logStart, offsetEndMax)
      if (stops.end >= offsetEndMax) return false
      const read = await log.read(stops.end, {
        maxBytes: READ_BYTES,
        offsetEndMax,
        minOneBatch: true,
      })
      if (read.kind === 'batches') applyBatches(stops, read.buffer)
      stops.end = read.kind === 'batches' ? Math.max(stops.end, read.offsetEnd) : stops.end + 1
      return true
    } catch (error) {
      if (error instanceof LogError) return false
      throw error
    }
  }
}

/** An instance writes each of these records in a small batch of its own. */
function applyBatches(stops: MachineStops, buffer: Buffer): void {
  for (const header of wholeBatches(buffer)) {
    if (header.recordCount !== 1 || header.sizeBytes > READ_BYTES) continue
    try {
      for (const { offset, value } of readRecords(buffer, header, READ_BYTES))
        stops.apply(offset, String(value))
    } catch (error) {
      if (!(error instanceof RecordsError)) throw error
    }
  }
}
