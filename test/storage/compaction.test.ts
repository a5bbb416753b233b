/**
 * What an operator sees of compaction.
 *
 * @module-tag ci
 */
import { expect, onTestFinished, test } from 'vitest'
import { ProduceRequest, ProduceResponse } from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import { createTopic } from '#client/admin'
import { highwater } from '../harness/cli.ts'
import { connectTo } from '../harness/client.ts'
import { metricsOf, startTestCluster } from '../harness/test-cluster.ts'

const PATIENT = { timeout: 60_000, interval: 200 }
const CONFIGS = { 'cleanup.policy': 'compact', 'segment.ms': '1' }

async function outputOf(...args: string[]): Promise<string> {
  const { stdout, stderr } = await highwater(args)
  return stdout + stderr
}

test('an uncleanable partition is named everywhere, and a dynamic setting cures it', async () => {
  const config = { 'log.cleaner.backoff.ms': 50, 'log.cleaner.dedupe.buffer.size': 2_000_000 }
  const kafka = await startTestCluster({ brokers: 1, http: true, config })
  onTestFinished(async () => {
    await kafka.close()
  })
  const broker = kafka.broker(1)
  const client = await connectTo(broker.port, PATIENT.timeout)
  const { topicId } = await createTopic(client, { name: 't', configs: CONFIGS })
  for (const timestampMs of [10, 10, 20]) {
    const record = { key: Buffer.alloc(3_000_000), value: Buffer.of(1), timestampMs }
    const partitionData = [{ index: 0, records: buildBatch([record], { codec: 'gzip' }) }]
    const topicData = [{ name: 't', topicId, partitionData }]
    await client.send(ProduceRequest, ProduceResponse, { acks: -1, timeoutMs: 30_000, topicData })
  }
  client.close()
  const metric = (name: string) => async () => (await metricsOf(broker)).value(name)
  const at = ['-b', kafka.bootstrap]

  await expect.poll(metric('highwater_log_uncleanable'), PATIENT).toBe(1)
  expect(await outputOf('doctor', ...at)).toContain('t-0: The key at offset 0 has 3000000 bytes')

  await outputOf('config', 'set', 'broker', '1', 'log.cleaner.dedupe.buffer.size=9000000', ...at)
  await expect.poll(metric('kafka_log_logcleaner_cleaner_recopy_percent'), PATIENT).toBe(50)
  expect(await metric('kafka_log_logcleanermanager_uncleanable_partitions_count')()).toBe(0)
  expect(await outputOf('topic', 'describe', 't', ...at)).toMatch(/last cleaned.*\n.*\dT\d.*Z/i)
  await broker.stop()
})
