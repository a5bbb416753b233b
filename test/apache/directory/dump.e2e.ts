/** Every file that a mixed workload writes must be one that Apache Kafka's DumpLogSegments reads without complaint. */
import { test } from 'vitest'

import { expect, expectEqual } from '../../clients/records.ts'
import { isLong } from '../../harness/depth.ts'
import { newBroker } from '../brokers.ts'
import { step } from '../step.ts'
import { dumpLogDir } from '../tools/dump-log.ts'
import { codecs, Tools } from '../tools/tools.ts'
import { commitSome, createTopics, deleteSome, writeRound } from './workload.ts'

const prefix = 'mixed'
const bulkRecords = 3000

test('DumpLogSegments reads every file of a mixed workload', async () => {
  const broker = await newBroker()
  const tools = new Tools(broker.bootstrap)
  await step('a mixed workload is written', async () => {
    await broker.start()
    await createTopics(tools, prefix)
    await writeRound(tools, prefix, 1, bulkRecords)
    await commitSome(tools, prefix, 500)
    await deleteSome(tools, prefix, 100)
    await broker.stop()
  })
  await step('DumpLogSegments reads every file after a clean stop', () => dump(broker.logDir, 1))
  // In CI, the exchange of a directory covers what a recovery writes.
  if (!isLong) return
  await step('the workload goes on after kill -9', async () => {
    await broker.start()
    await writeRound(tools, prefix, 2, bulkRecords)
    await broker.kill()
    await broker.start()
    await commitSome(tools, prefix, 500)
    await broker.stop()
  })
  await step('DumpLogSegments reads every file after kill -9 and recovery', () =>
    dump(broker.logDir, 2),
  )
})

async function dump(logDir: string, rounds: number): Promise<void> {
  const found = await dumpLogDir(logDir)
  expectEqual('complaints', found.complaints.slice(0, 20), [])
  for (const codec of codecs) {
    const topic = `${prefix}-${codec}`
    expectEqual(`codecs of ${topic}`, [...(found.codecs.get(topic) ?? [])], [codec])
    const wanted = rounds * (bulkRecords + (codec === 'none' ? 100 : 0))
    // Records that were deleted may still be in a segment.
    const slack = codec === 'gzip' ? 100 : 0
    const records = found.records.get(topic) ?? 0
    expect(`records of ${topic}`, records <= wanted && records >= wanted - slack, records)
  }
  expectEqual('recompressed', [...(found.codecs.get(`${prefix}-recompressed`) ?? [])], ['gzip'])
  expect('several segments', (found.segments.get(`${prefix}-none`) ?? 0) > 3, [...found.segments])
  expect('offset commits', (found.records.get('__consumer_offsets') ?? 0) > 1, [...found.records])
  expect('metadata records', (found.records.get('__cluster_metadata') ?? 0) > 20)
}
