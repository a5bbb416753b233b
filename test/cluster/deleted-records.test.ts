/** @module-tag ci */
import { expect, onTestFinished, test } from 'vitest'
import { errorCodes } from '#kafka/protocol'
import { deleteRecordsAt } from '#client/admin'
import { highwater } from '../harness/cli.ts'
import { fetchValues, TestClient } from '../harness/client.ts'
import { eventually } from '../harness/eventually.ts'
import { startTestCluster, WAIT_MS } from '../harness/test-cluster.ts'

/** Two records on brokers 1 and 2. Broker 2 has stopped, so the ISR is too small to commit. */
async function startWithStoppedFollower({ hasElr }: { hasElr: boolean }) {
  const kafka = await startTestCluster({ brokers: 3 })
  onTestFinished(async () => {
    await kafka.close()
  })
  const { address } = kafka.broker(3)
  const client = new TestClient(address)
  onTestFinished(() => client.close())
  if (hasElr) {
    const upgrade = ['feature', 'upgrade', 'eligible.leader.replicas.version=1']
    const ended = await highwater(upgrade, { env: { HIGHWATER_BOOTSTRAP: address } })
    expect(ended).toMatchObject({ code: 0 })
  }
  await client.createTopic('notes', { assignments: [[1, 2]] })
  await client.alterTopic('notes', 'min.insync.replicas', '2')
  for (const value of ['a', 'b']) await client.mustWrite('notes', value)
  await kafka.broker(2).stop()
  await client.whenInSync('notes', [1])
  const deleteFirst = async (timeoutMs: number) => {
    const cut = { topic: 'notes', partition: 0, newStart: 1 }
    const [answer] = await deleteRecordsAt(await client.node(1), [cut], timeoutMs)
    return answer?.errorCode
  }
  return { kafka, client, deleteFirst }
}

test('DeleteRecords does not wait for a stopped replica that cannot be elected', async () => {
  const { deleteFirst } = await startWithStoppedFollower({ hasElr: false })
  expect(await deleteFirst(WAIT_MS)).toBe(0)
})

test('DeleteRecords is not confirmed while an eligible replica can bring the records back', async () => {
  const { kafka, client, deleteFirst } = await startWithStoppedFollower({ hasElr: true })
  const errorCode = await deleteFirst(3_000)
  await kafka.broker(1).stop()
  await kafka.broker(2).start()
  const state = await client.whenInSync('notes', [2])
  const { values } = await eventually('a read', async () =>
    fetchValues(await client.node(2), state),
  )
  expect([values[0], errorCode]).toEqual(['a', errorCodes.REQUEST_TIMED_OUT])
})

test('DeleteRecords is confirmed when the eligible replica has returned', async () => {
  const { kafka, client, deleteFirst } = await startWithStoppedFollower({ hasElr: true })
  const [errorCode] = await Promise.all([deleteFirst(WAIT_MS), kafka.broker(2).start()])
  expect(errorCode).toBe(0)
  await client.whenInSync('notes', [1, 2])
  await kafka.broker(1).stop()
  const state = await client.whenInSync('notes', [2])
  await expect
    .poll(async () => fetchValues(await client.node(2), state).catch(String), { timeout: WAIT_MS })
    .toContain('OFFSET_OUT_OF_RANGE')
})
