/** The loads on one busy topic of a cluster, and the count of what they have written. */
import { checkError } from '#client'
import type { ClusterClient } from '#client'
import { askCoordinator } from '#client/admin'
import { commitOffsets, END, listOffsets, outsider } from '#client/offsets'
import type { Figures } from './beside-apache.ts'
import { makeBatch, produceFrame } from './frames.ts'
import { runProducer } from './java-producer.ts'
import { produceErrorCode } from './loads.ts'
import { fetchFrom, medianMs, produceTo } from './one-at-a-time.ts'
import type { LedPartition } from './one-at-a-time.ts'
import { pump } from './pump.ts'
import type { Run } from './rounds.ts'
import { connectTo } from './servers.ts'

const RECORD_BYTES = 1024
const BATCH_BYTES = 16 * 1024
const GROUP = 'busy'
/** As many as an idempotent producer may have. */
const IN_FLIGHT = 5
const JAVA_RECORDS_MIN = 5_000
const JAVA_RECORDS_MAX = 100_000

export class BusyTopic {
  readonly #client: ClusterClient
  readonly #bootstrap: string
  readonly #partitions: readonly LedPartition[]
  /** The partition of the single requests. */
  readonly #first: LedPartition
  #acknowledged = 0

  constructor(client: ClusterClient, bootstrap: string, partitions: readonly LedPartition[]) {
    this.#client = client
    this.#bootstrap = bootstrap
    this.#partitions = partitions
    this.#first = partitions[0] as LedPartition
  }

  /** Runs five loads, which share `durationMs`, and then Apache Kafka's producer if it is wanted. */
  async measure(durationMs: number, withJava: boolean): Promise<Figures> {
    const eachMs = durationMs / 5
    const latencies = await this.#recordLatencies(eachMs)
    const commitMs = await this.#commitLatency(eachMs)
    const recordsPerSecond = await this.#throughput(eachMs)
    const figures = {
      ...latencies,
      'offset commit, p50 ms': commitMs,
      '16 KiB batches, records/s': recordsPerSecond,
    }
    if (!withJava) return figures
    const java = await this.#javaThroughput((recordsPerSecond * durationMs) / 1000)
    return { ...figures, 'Java producer, 16 KiB batches, records/s': java }
  }

  /** Throws unless the topic holds as many records as were acknowledged. */
  async verify(): Promise<void> {
    const ends = await listOffsets(this.#client, this.#partitions, END)
    const found = [...ends.values()].reduce((sum, end) => sum + end, 0)
    if (found === this.#acknowledged) return
    throw new Error(
      `The busy topic holds ${found} records, ${this.#acknowledged} were acknowledged`,
    )
  }

  async #recordLatencies(durationMs: number): Promise<Figures> {
    const at = this.#first
    const { batch } = makeBatch({ name: '', recordBytes: RECORD_BYTES, batchBytes: 1 })
    const [producer, consumer] = await Promise.all([connectTo(at.port), connectTo(at.port)])
    let last = -1
    const produce = async (): Promise<void> => {
      last = await produceTo(producer, at, batch)
      this.#acknowledged += 1
    }
    const consume = async (offset: number): Promise<void> => {
      for (let attempt = 0; attempt < 60; attempt++)
        if (await fetchFrom(consumer, at, offset)) return
      throw new Error(`The record at offset ${offset} did not arrive`)
    }
    try {
      return {
        'one record at a time, p50 ms': await medianMs(durationMs, produce),
        'fetch of one record, p50 ms': await medianMs(durationMs, () => consume(last)),
        'end to end, p50 ms': await medianMs(durationMs, () =>
          Promise.all([consume(last + 1), produce()]),
        ),
      }
    } finally {
      producer.close()
      consumer.close()
    }
  }

  /** The first commit creates `__consumer_offsets`; `askCoordinator` repeats until that is there. */
  #commitLatency(durationMs: number): Promise<number> {
    let offset = 0
    return askCoordinator(this.#client, GROUP, (node) =>
      medianMs(durationMs, async () => {
        const commit = { ...this.#first, offset: offset++ }
        const [result] = await commitOffsets(node, outsider(GROUP), [commit])
        checkError(result?.errorCode ?? -1, 'commit an offset')
      }),
    )
  }

  /** Records a second. */
  async #throughput(durationMs: number): Promise<number> {
    const { records, seconds } = await pumpInto(this.#partitions, BATCH_BYTES, durationMs)
    this.#acknowledged += records
    return records / seconds
  }

  /** Records a second. A slow cluster gets fewer records, so that its run does not take minutes. */
  async #javaThroughput(recordsWanted: number): Promise<number> {
    const records = Math.min(
      Math.max(Math.round(recordsWanted), JAVA_RECORDS_MIN),
      JAVA_RECORDS_MAX,
    )
    const warmUpRecords = Math.round(records / 5)
    const { recordsPerSecond } = await runProducer({
      bootstrap: this.#bootstrap,
      topic: this.#first.topic,
      records,
      warmUpRecords,
      recordBytes: RECORD_BYTES,
      properties: { 'linger.ms': 5, 'batch.size': BATCH_BYTES },
    })
    this.#acknowledged += records + warmUpRecords
    return recordsPerSecond
  }
}

/** Produces as fast as the cluster allows, with one connection for each partition. */
export async function pumpInto(
  partitions: readonly LedPartition[],
  batchBytes: number,
  durationMs: number,
): Promise<Run> {
  const { batch, recordCount } = makeBatch({ name: '', recordBytes: RECORD_BYTES, batchBytes })
  const results = await Promise.all(
    partitions.map(({ topic, partition, port }) => {
      const frame = produceFrame(topic, partition, batch)
      return pump({
        port,
        connections: 1,
        inFlight: IN_FLIGHT,
        durationMs,
        next: () => frame,
        check: (sample) => checkError(produceErrorCode(sample), `produce to ${topic}`),
      })
    }),
  )
  const batches = results.reduce((sum, { requests }) => sum + requests, 0)
  const seconds = Math.max(...results.map((it) => it.seconds))
  return { records: batches * recordCount, bytes: batches * batch.length, seconds }
}
