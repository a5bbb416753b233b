/** What a node says of a log right after kill -9, before anything new is appended: its end is the recovered one, and nobody waits for ever to hear it. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, describe, expect, test } from 'vitest'
import { createTopic } from '#client/admin'
import type { Topic } from '../harness/client.ts'
import { connectTo, endOf, fetchValues, produce } from '../harness/client.ts'
import { HighwaterNode } from '../harness/highwater.ts'

const RECORDS = 5
const CHECKPOINT_MS = 100
let node: HighwaterNode

afterEach(() => node.stop())

/** A node with `flush.before.ack`, which a single one has anyway, with some records acknowledged. */
async function filled(settings: Record<string, string>): Promise<Topic> {
  node = await HighwaterNode.create({ settings: { 'log.flush.before.ack': 'true', ...settings } })
  await node.start()
  const client = await connectTo(node.bootstrap)
  const topic = await createTopic(client, { name: 'kept' })
  for (let i = 0; i < RECORDS; i++) expect(await produce(client, topic, `${i}`)).toBe(0)
  client.close()
  return topic
}

async function expectTheEnd(topic: Topic): Promise<void> {
  const client = await connectTo(node.bootstrap)
  for (const isolationLevel of [0, 1]) {
    expect(await endOf(client, topic, isolationLevel)).toBe(RECORDS)
  }
  const { highWatermark } = await fetchValues(client, topic, { offset: RECORDS, maxWaitMs: 10 })
  expect(highWatermark).toBe(RECORDS)
  client.close()
}

describe('ListOffsets after kill -9, before any append', () => {
  test('answers the recovered end where no checkpoint has the high watermark', async () => {
    const topic = await filled({})
    await node.kill()
    await node.start()
    await expectTheEnd(topic)
  })

  test(
    'answers, too, where the checkpoint already says that all of it is committed',
    { tags: 'ci' },
    async () => {
      const topic = await filled({
        'replica.high.watermark.checkpoint.interval.ms': String(CHECKPOINT_MS),
      })
      const checkpoint = join(node.logDir, 'replication-offset-checkpoint')
      await expect.poll(() => readFileSync(checkpoint, 'utf8')).toContain(`kept 0 ${RECORDS}\n`)
      await node.kill()
      await node.start()
      await expectTheEnd(topic)
    },
  )
})
