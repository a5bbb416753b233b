/** The settings and metrics of durability do what they say when brokers die. */
import { afterEach, beforeEach, expect, test } from 'vitest'
import { errorCodes } from '#kafka/protocol'
import type { TestCluster } from '#app/testing'
import { TestClient } from '../harness/client.ts'
import { eventually } from '../harness/eventually.ts'
import { Metrics } from '../harness/metrics.ts'
import { temporaryFolder } from '../harness/processes.ts'
import { expectSameBytes } from '../harness/replicas.ts'
import { startTestCluster } from '../harness/test-cluster.ts'

const ALL = [1, 2, 3]
let kafka: TestCluster
let client: TestClient

beforeEach(async () => {
  kafka = await startTestCluster({ http: true, dir: temporaryFolder('durability') })
  client = new TestClient(kafka.addresses.join(','))
})

afterEach(async () => {
  await client.close()
  await kafka.close()
})

test('min.insync.replicas refuses what too few would have, and takes what enough have', async () => {
  const configs = { 'min.insync.replicas': '3' }
  await client.createTopic('insync', { assignments: [ALL], configs })
  await client.mustWrite('insync', 'with three')
  await kafka.broker(3).kill()
  await client.whenInSync('insync', [1, 2])
  expect(await client.write('insync', 'refused')).toBe(errorCodes.NOT_ENOUGH_REPLICAS)
  await client.alterTopic('insync', 'min.insync.replicas', '2')
  await client.mustWrite('insync', 'with two')
  await client.alterTopic('insync', 'min.insync.replicas', '3')
  await eventually('the refusal again', async () =>
    (await client.write('insync', 'refused')) === errorCodes.NOT_ENOUGH_REPLICAS ? true : undefined,
  )
  await kafka.broker(3).start()
  await client.whenInSync('insync', ALL)
  await client.mustWrite('insync', 'with three again')
  const values = await client.read('insync')
  expect(values).toEqual(['with three', 'with two', 'with three again'])
})

test(
  'unclean.leader.election.enable: an old replica leads and forgets, or the partition waits',
  { tags: 'ci' },
  async () => {
    const replicas = [1, 2]
    const safe = { 'min.insync.replicas': '1', 'unclean.leader.election.enable': 'false' }
    const unsafe = { ...safe, 'unclean.leader.election.enable': 'true' }
    await client.createTopic('clean', { assignments: [replicas], configs: safe })
    await client.createTopic('unclean', { assignments: [replicas], configs: unsafe })
    for (const topic of ['clean', 'unclean']) await client.mustWrite(topic, 'both have it')
    await kafka.broker(2).kill()
    for (const topic of ['clean', 'unclean']) {
      await client.whenInSync(topic, [1])
      await client.mustWrite(topic, 'only one has it')
    }
    await kafka.broker(1).kill()
    await kafka.broker(2).start()
    await client.whenInSync('unclean', [2])
    await client.mustWrite('unclean', 'the new history')
    expect(await client.read('unclean')).toEqual(['both have it', 'the new history'])
    expect((await client.state('clean')).leader).toBe(-1)
    await kafka.time.skip('5 s')
    expect((await client.state('clean')).leader).toBe(-1)
    await kafka.broker(1).start()
    for (const topic of ['clean', 'unclean']) await client.whenInSync(topic, replicas)
    expect(await client.read('clean')).toEqual(['both have it', 'only one has it'])
    expect(await client.read('unclean')).toEqual(['both have it', 'the new history'])
    await kafka.close()
    const dirs = replicas.map((id) => `${kafka.dir}/broker-${id}`)
    for (const name of ['clean-0', 'unclean-0'])
      expect(expectSameBytes(dirs, name, 2)).toBeGreaterThan(0)
  },
)

test(
  'the exposure metric counts the records on one disk when only the leader is in sync',
  { tags: 'ci' },
  async () => {
    const configs = { 'min.insync.replicas': '1', 'flush.before.ack': 'true' }
    await client.createTopic('exposed', { assignments: [[1, 2]], configs })
    await kafka.broker(2).kill()
    await client.mustWrite('exposed', 'on one disk')
    const metrics = await Metrics.of(Number(new URL(kafka.broker(1).httpUrl ?? '').port))
    const labels = { topic: 'exposed', fewer_than_disks: '2' }
    expect(metrics.value('highwater_exposure_records', labels)).toBe(1)
  },
)
