/** What an operator sees of compaction on a real node. */
import { afterAll, expect, test } from 'vitest'
import {
  CreateTopicsRequest,
  CreateTopicsResponse,
  ProduceRequest,
  ProduceResponse,
} from '../../src/protocol/index.ts'
import { buildBatch } from '../../src/records/index.ts'
import { connectTo } from '../fuzz/good-client.ts'
import { MAIN } from '../harness/command.ts'
import { HighwaterNode } from '../harness/highwater.ts'
import { Metrics } from '../harness/metrics.ts'
import { endAllChildren, freePorts, run } from '../harness/processes.ts'

const PATIENT = { timeout: 60_000, interval: 200 }
const CONFIGS = [
  { name: 'cleanup.policy', value: 'compact' },
  { name: 'segment.ms', value: '1' },
]

afterAll(endAllChildren)

async function highwater(...args: string[]): Promise<string> {
  const { stdout, stderr } = await run(process.execPath, [MAIN, ...args])
  return stdout + stderr
}

test(
  'an uncleanable partition is named everywhere, and a dynamic setting cures it',
  { timeout: 240_000 },
  async () => {
    const [httpPort = 0] = await freePorts(1)
    const node = await HighwaterNode.create({
      settings: {
        'http.listener': `127.0.0.1:${httpPort}`,
        'log.cleaner.backoff.ms': '50',
        'log.cleaner.dedupe.buffer.size': '2000000',
      },
    })
    await node.start()
    const client = await connectTo(Number(node.bootstrap.split(':')[1]), PATIENT.timeout)
    const { topics } = await client.send(CreateTopicsRequest, CreateTopicsResponse, {
      topics: [
        { name: 't', numPartitions: 1, replicationFactor: 1, assignments: [], configs: CONFIGS },
      ],
      timeoutMs: 30_000,
    })
    for (const timestampMs of [10, 10, 20]) {
      const record = { key: Buffer.alloc(3_000_000), value: Buffer.of(1), timestampMs }
      const partitionData = [{ index: 0, records: buildBatch([record], { codec: 'gzip' }) }]
      const topicData = [{ name: 't', topicId: topics[0]?.topicId ?? '', partitionData }]
      await client.send(ProduceRequest, ProduceResponse, { acks: -1, timeoutMs: 30_000, topicData })
    }
    client.close()
    const metric = (name: string) => async () => (await Metrics.of(httpPort)).value(name)
    const at = ['-b', node.bootstrap]

    await expect.poll(metric('highwater_log_uncleanable'), PATIENT).toBe(1)
    expect(await highwater('doctor', ...at)).toContain('t-0: The key at offset 0 has 3000000 bytes')

    await highwater('config', 'set', 'broker', '1', 'log.cleaner.dedupe.buffer.size=9000000', ...at)
    await expect.poll(metric('kafka_log_logcleaner_cleaner_recopy_percent'), PATIENT).toBe(50)
    expect(await metric('kafka_log_logcleanermanager_uncleanable_partitions_count')()).toBe(0)
    expect(await highwater('topic', 'describe', 't', ...at)).toMatch(/last cleaned.*\n.*\dT\d.*Z/i)
    await node.stop()
  },
)
