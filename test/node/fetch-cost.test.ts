/** What a consumer's Fetch costs a node: promises, reads of files, and reads of partitions. */
import { connect } from 'node:net'
import { promiseHooks } from 'node:v8'
import { expect, onTestFinished, test, vi } from 'vitest'
import { nodeIo } from '#foundation/io'
import {
  encodeRequest,
  FetchRequest,
  FetchResponse,
  ProduceRequest,
  ProduceResponse,
} from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import { Partition } from '#broker/replication'
import { createTopics } from '#client/admin'
import { LogFile } from '../../src/storage/log/disk/log-file.ts'
import { connectTo } from '../harness/client.ts'
import { startInProcess } from '../harness/in-process-node.ts'

const BATCH_COUNT = 40
const PARTITIONS = [0, 1, 2]

async function startWithTopic(flushes: boolean) {
  const real = nodeIo().clock
  let skippedMs = 0
  const clock = { ...real, monotonicMs: () => real.monotonicMs() + skippedMs }
  const settings = {
    listeners: 'PLAINTEXT://127.0.0.1:0',
    'log.flush.before.ack': String(flushes),
  }
  const node = await startInProcess(settings, { clock })
  const port = node.port('PLAINTEXT')
  const producer = await connectTo(port)
  onTestFinished(() => {
    vi.restoreAllMocks()
    producer.close()
    return node.stop()
  })
  await createTopics(producer, [{ name: 't', assignments: PARTITIONS.map(() => [1]) }])
  const produce = (index: number, valueBytes: number) => {
    const record = { key: null, value: Buffer.alloc(valueBytes), timestampMs: Date.now() }
    const topicData = [{ name: 't', partitionData: [{ index, records: buildBatch([record]) }] }]
    const request = { acks: -1, timeoutMs: 60_000, topicData }
    return producer.send(ProduceRequest, ProduceResponse, request, { versionMax: 9 })
  }
  return { port, produce, skip: (ms: number) => (skippedMs += ms) }
}

function fetchOf(indexes: readonly number[], fetchOffset: number, partitionMaxBytes: number) {
  const partitions = indexes.map((partition) => ({ partition, fetchOffset, partitionMaxBytes }))
  const topics = [{ topic: 't', partitions }]
  return { maxWaitMs: 60_000, minBytes: 1, isolationLevel: 1, topics, forgottenTopicsData: [] }
}

/** Sends each frame after the last response, with no promise of its own. Counts those of the node. */
function promisesOfEach(port: number, frames: readonly Buffer[]): Promise<number[]> {
  return new Promise((resolve, reject) => {
    const counts: number[] = []
    let [count, missingBytes] = [0, 0]
    const stopCounting = promiseHooks.onInit(() => void (count += 1)) as () => void
    const sendNext = (): void => {
      const frame = frames[counts.length]
      count = 0
      if (frame === undefined) socket.end()
      else socket.write(frame)
    }
    const socket = connect(port, '127.0.0.1', sendNext)
    socket.on('data', (chunk: Buffer) => {
      missingBytes = (missingBytes || 4 + chunk.readInt32BE()) - chunk.length
      if (missingBytes > 0) return
      counts.push(count)
      sendNext()
    })
    socket.on('error', reject)
    socket.on('close', () => {
      stopCounting()
      resolve(counts)
    })
  })
}

test.each([1_000, 20_000])(
  'a Fetch that goes on with %i bytes of old records needs at most 10 promises',
  async (valueBytes) => {
    const { port, produce, skip } = await startWithTopic(false)
    for (let count = 0; count < BATCH_COUNT; count++) await produce(0, valueBytes)
    // Records that are older than a second are read in the thread pool, and checked.
    skip(1_100)
    const frames = Array.from({ length: BATCH_COUNT }, (_, offset) => {
      const request = fetchOf([0], offset, 1.5 * valueBytes)
      const header = { correlationId: offset, clientId: 'test' }
      return Buffer.concat(encodeRequest(FetchRequest, 12, header, request))
    })
    // The least count, because background work and the first requests' search add to the others.
    const counts = await promisesOfEach(port, frames)
    expect(Math.min(...counts)).toBeGreaterThan(0)
    expect(Math.min(...counts)).toBeLessThanOrEqual(10)
  },
)

test.each([false, true])(
  'a waiting Fetch gets an append from memory, and reads no other partition again (flush: %s)',
  async (flushes) => {
    const { port, produce } = await startWithTopic(flushes)
    for (const index of PARTITIONS) await produce(index, 10)
    const consumer = await connectTo(port)
    onTestFinished(() => consumer.close())
    const partitionReads = vi.spyOn(Partition.prototype, 'fetchForConsumer')
    const request = fetchOf(PARTITIONS, 1, 1_000_000)
    const waiting = consumer.send(FetchRequest, FetchResponse, request, { versionMax: 12 })
    await vi.waitUntil(() => partitionReads.mock.calls.length === 3, { timeout: 60_000 })
    partitionReads.mockClear()
    const fileReads = vi.spyOn(LogFile.prototype, 'read')
    await produce(1, 200)
    const answers = (await waiting).responses.flatMap(({ partitions }) => partitions)
    expect(answers.map(({ highWatermark }) => highWatermark)).toEqual([1, 2, 1])
    expect(answers[1]?.records?.length).toBeGreaterThan(200)
    const paths = fileReads.mock.contexts.map((file) => (file as LogFile).path)
    expect(paths.filter((path) => path.includes('t-1'))).toEqual([])
    expect(partitionReads.mock.contexts.map((one) => (one as Partition).index)).toEqual([1])
  },
)
