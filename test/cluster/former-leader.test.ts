/** @module-tag ci */
import { expect, onTestFinished, test, vi } from 'vitest'
import { fetchValues, TestClient } from '../harness/client.ts'
import { eventually } from '../harness/eventually.ts'
import { startTestCluster } from '../harness/test-cluster.ts'

test('a reader with stale metadata does not stop at the high watermark of a former leader', async () => {
  const kafka = await startTestCluster({ brokers: 3 })
  onTestFinished(async () => {
    await kafka.close()
  })
  // Broker 3 stays connected to the others, so its metadata is current.
  const client = new TestClient(kafka.broker(3).address)
  onTestFinished(() => client.close())
  await client.createTopic('notes', { assignments: [[1, 2, 3]] })
  await client.mustWrite('notes', 'a')
  const stale = await client.state('notes')
  await kafka.moveLeader('notes', { to: kafka.broker(2) })
  kafka.cut(kafka.broker(1), 'brokers')
  await client.mustWrite('notes', 'b')

  // A replica outside the ISR serves its committed records (KIP-392), and refuses at their end.
  const former = await client.node(stale.leader)
  await expect
    .poll(() => fetchValues(former, stale, { offset: 1 }).catch(String))
    .toContain('NOT_LEADER_OR_FOLLOWER')
  const served = await eventually('an answer', () => fetchValues(former, stale))
  expect(served).toEqual({ values: ['a'], highWatermark: 1 })

  vi.spyOn(client, 'state').mockResolvedValueOnce(stale)
  expect(await client.read('notes')).toEqual(['a', 'b'])
})
