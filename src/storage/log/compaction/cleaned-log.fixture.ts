/** A log with a cleaner on a simulated machine, for the tests of this folder. */
import { World } from '#foundation/simulated'
import { buildBatch, isControl } from '#kafka/records'
import type { BatchOptions } from '#kafka/records'
import { consume } from '../../../../sim/compaction/history.ts'
import { Replica } from '../../../../sim/compaction/replica.ts'
import type { LogConfig } from '../config.ts'
import { SMALL } from '../logs.fixture.ts'
import type { CleanerSettings } from '../manager-options.ts'

export const RETENTION_MS = 60_000

const CONFIG: LogConfig = {
  ...SMALL,
  segmentMs: Infinity,
  cleanupCompact: true,
  cleanupDelete: false,
  deleteRetentionMs: RETENTION_MS,
  minCleanableDirtyRatio: 0,
}
const CLEANER: CleanerSettings = {
  threads: 1,
  backoffMs: 1000,
  bytesPerSecond: Infinity,
  ioBufferBytes: 0,
  dedupeBufferBytes: 10_000,
  dedupeBufferLoadFactor: 0.9,
}

/** `a=1 b=` is a batch with a value for the key `a` and a tombstone for `b`. */
export function keyed(text: string, options: BatchOptions = {}): Buffer {
  const records = text.split(' ').map((pair) => {
    const [key = '', value = ''] = pair.split('=')
    return { key: Buffer.from(key), value: value === '' ? null : Buffer.from(value) }
  })
  return buildBatch(records, { timestampMs: 1000, ...options })
}

export function inTransaction(text: string, producerId: number, baseSequence = 0): Buffer {
  return keyed(text, { producerId, producerEpoch: 0, baseSequence, transactional: true })
}

export class Rig extends Replica {
  constructor(world: World, name: string, config: Partial<LogConfig> = {}) {
    const settings = { config: { ...CONFIG, ...config }, cleaner: CLEANER, journalBytes: 0 }
    super(world.machine(name), settings)
  }

  tune(cleaner: Partial<CleanerSettings>): void {
    this.settings = { ...this.settings, cleaner: { ...this.settings.cleaner, ...cleaner } }
  }

  /** Commits the batches as one segment. */
  segment(...batches: (string | Buffer)[]): void {
    this.append(
      batches.map((batch) => (typeof batch === 'string' ? keyed(batch) : batch)),
      0,
    )
    this.log.highWatermark = this.log.logEnd
    this.log.roll()
  }

  /** By default long enough for the cleaner to finish what is due. */
  sleep(delayMs = 3000): Promise<void> {
    return new Promise((resolve) => void this.machine.world.schedule(delayMs, 'test', resolve))
  }

  /** All stored records, as `offset:key=value` or `offset:marker`. */
  async text(): Promise<string> {
    const texts = (await consume(this.log)).flatMap(({ header, records }) =>
      records.map(({ offset, key, value }) =>
        isControl(header) ? `${offset}:marker` : `${offset}:${String(key)}=${String(value ?? '')}`,
      ),
    )
    return texts.join(' ')
  }

  /** The names of unfinished files in the partition's directory. */
  leftovers(): string[] {
    const names = this.machine
      .process('list')
      .io.disk.list(this.log.dir)
      .map(({ name }) => name)
    return names.filter((name) => /\.(cleaned|swap)$/.test(name))
  }
}

/** Makes a test of a scenario that runs in a world of its own. */
export function withRig(
  config: Partial<LogConfig>,
  scenario: (rig: Rig) => Promise<void>,
): () => Promise<void> {
  return () => {
    const world = new World({ seed: 1 })
    const rig = new Rig(world, 'a', config)
    return world.settle(
      rig.start().then(() => scenario(rig)),
      { forMs: 3_600_000 },
    )
  }
}
