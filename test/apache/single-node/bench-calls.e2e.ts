/** The Java callers of the benchmark's case `calls` count only calls that have had their effect. */
import { afterAll, beforeAll, expect, test } from 'vitest'

import { CALL_LOADS, JavaCallers } from '../../../bench/calls/loads.ts'
import { stageAt } from '../../../bench/limit/stage.ts'
import type { Stage } from '../../../bench/limit/stage.ts'
import { kafkaJars } from '../../harness/apache.ts'
import { TestClient } from '../../harness/client.ts'
import { newBroker } from '../brokers.ts'

await kafkaJars()
const broker = await newBroker()
const stage = stageAt(Number(broker.bootstrap.split(':')[1]), 1)
const callers = new JavaCallers()

beforeAll(() => broker.start())
afterAll(() => callers.stop())

test.each(CALL_LOADS)('a turn of $name passes its checks', async (load) => {
  const take = await callers.open(load, 'tuned', stage, [])
  const { recordsPerSecond, p50Ms = NaN, p99Ms } = await take(0, 20)
  expect(recordsPerSecond).toBeGreaterThan(0)
  expect(p99Ms).toBeGreaterThanOrEqual(p50Ms)
})

const WRITING = CALL_LOADS.filter(({ name }) => !name.startsWith('commit'))

test.each(WRITING)('a record that $name has not written fails its turn', async (load) => {
  let topic = ''
  const watched: Stage = {
    ...stage,
    topic: (name, ...rest) => stage.topic((topic = name), ...rest),
  }
  const take = await callers.open(load, 'default', watched, [])
  const client = new TestClient(broker.bootstrap)
  await client.mustWrite(topic, 'from another producer')
  await client.close()
  await expect(take(0, 0)).rejects.toThrow(/of a record is \d+, but must be/)
})
