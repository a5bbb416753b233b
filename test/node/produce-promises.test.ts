/** The usual request is one small record, so its way through a node must stay short. */
import { connect } from 'node:net'
import { promiseHooks } from 'node:v8'
import { expect, onTestFinished, test } from 'vitest'
import { encodeRequest, ProduceRequest } from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import { createTopics } from '#client/admin'
import { connectTo, endOf } from '../harness/client.ts'
import { startInProcess } from '../harness/in-process-node.ts'

const REQUEST_COUNT = 40

/** Sends the frame again after each response, with no promise of its own. Counts those of the node. */
function promisesOfEachRequest(port: number, frame: Buffer): Promise<number[]> {
  return new Promise((resolve, reject) => {
    const counts: number[] = []
    let count = 0
    const stopCounting = promiseHooks.onInit(() => void (count += 1)) as () => void
    const socket = connect(port, '127.0.0.1', () => socket.write(frame))
    socket.on('data', () => {
      counts.push(count)
      count = 0
      if (counts.length < REQUEST_COUNT) socket.write(frame)
      else socket.end()
    })
    socket.on('error', reject)
    socket.on('close', () => {
      stopCounting()
      resolve(counts)
    })
  })
}

test.each([
  { flush: true, promisesMax: 12 },
  { flush: false, promisesMax: 0 },
])(
  'a Produce request with flush.before.ack=$flush needs at most $promisesMax promises',
  async ({ flush, promisesMax }) => {
    const node = await startInProcess({
      listeners: 'PLAINTEXT://127.0.0.1:0',
      'log.flush.before.ack': String(flush),
      'log.flush.journal.bytes': String(1024 * 1024),
    })
    onTestFinished(() => node.stop())
    const port = node.port('PLAINTEXT')
    const admin = await connectTo(port)
    await createTopics(admin, [{ name: 't', assignments: [[1]] }])
    const records = buildBatch([{ key: null, value: Buffer.alloc(200), timestampMs: Date.now() }])
    const topicData = [{ name: 't', partitionData: [{ index: 0, records }] }]
    const header = { correlationId: 1, clientId: 'test' }
    const request = { acks: -1, timeoutMs: 60_000, topicData }
    const frame = Buffer.concat(encodeRequest(ProduceRequest, 9, header, request))

    // The first requests open the log and make the journal, and background work adds to some others.
    let sentCount = 0
    const medianPromises = async (): Promise<number> => {
      sentCount += REQUEST_COUNT
      const counts = await promisesOfEachRequest(port, frame)
      return counts.toSorted((a, b) => a - b)[REQUEST_COUNT / 2] as number
    }
    let median = await medianPromises()
    for (let round = 0; round < 50 && median > promisesMax; round++) median = await medianPromises()
    expect(median).toBeLessThanOrEqual(promisesMax)
    expect(await endOf(admin, { name: 't', topicId: '' })).toBe(sentCount)
    admin.close()
  },
)
