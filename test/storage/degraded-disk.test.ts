/**
 * What an operator sees of a disk that hangs or is slow.
 *
 * @module-tag ci
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { DescribeStallsRequest, DescribeStallsResponse } from '#kafka/protocol/extensions'
import { createTopic } from '#client/admin'
import { highwater } from '../harness/cli.ts'
import { produce, TestClient } from '../harness/client.ts'
import { ask, grant } from '../harness/permissions/requests.ts'
import { SecuredWorld } from '../harness/permissions/secured-world.ts'
import { startTestCluster, WAIT_MS } from '../harness/test-cluster.ts'

const PATIENT = { timeout: WAIT_MS, interval: 1_000 }

/** Broker 1 leads `orders`, which gets five records a second. */
async function startScene(ids: readonly number[]) {
  const config = { 'failure.detector.timeout.ms': '2150' }
  const kafka = await startTestCluster({ brokers: ids.length, config, http: true })
  const bootstrap = kafka.addresses.join()
  const client = new TestClient(bootstrap)
  await client.createTopic('orders', {
    assignments: [ids],
    configs: { 'flush.before.ack': 'true' },
  })
  await client.mustWrite('orders', 'first')
  const writing = (async () => {
    while (!client.isEnded) await Promise.allSettled([client.write('orders', 'next'), sleep(200)])
  })()
  const { disk, httpUrl } = kafka.leaderOf('orders')
  const command = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await highwater([...args, '--bootstrap', bootstrap])
    return `${code} ${stdout}${stderr}`
  }
  return {
    disk,
    health: () => command('cluster', 'health'),
    doctor: () => command('doctor'),
    get: async (path: string) => (await fetch(new URL(path, httpUrl ?? ''))).text(),
    async view(name: string): Promise<string> {
      const { body } = await fetch(new URL(`/console/live?views=[["${name}",{}]]`, httpUrl ?? ''))
      for await (const text of body?.pipeThrough(new TextDecoderStream()) ?? []) return text
      return ''
    },
    async close() {
      await client.end()
      await writing
      await kafka.close()
    },
  }
}

test.concurrent('a single node names its hanging disk and the partition that waits for it', async ({
  expect,
  onTestFinished,
}) => {
  const scene = await startScene([1])
  onTestFinished(() => scene.close())
  scene.disk.slow({ flushMs: 600_000 })
  const both =
    /\/\S+ of broker 1 hangs: its oldest operation has waited \d.*orders-0 for \S+ s \(waiting for broker 1\)/s
  await expect.poll(scene.health, PATIENT).toMatch(both)
  expect(await scene.health()).toMatch(/^1 Not healthy/)
  expect(await scene.doctor()).toMatch(both)
  await expect.poll(() => scene.view('findings'), PATIENT).toMatch(both)
  await expect.poll(() => scene.view('nodes'), PATIENT).toContain('hangs: its oldest')
  const events = await scene.get('/api/events')
  for (const event of ['log.dir.hanging', 'partition.stalled']) expect(events).toContain(event)
  expect(await scene.get('/api/node')).toContain('"state":"hanging"')
  const metrics = await scene.get('/metrics')
  expect(metrics).toMatch(/^highwater_log_dir_oldest_wait_seconds\{.*\} [1-9]/m)
  expect(metrics).toMatch(/^highwater_replication_commit_stall_seconds\{topic="orders".*\} [1-9]/m)
})

test.concurrent('a slow disk is named, and changes no exit code', async ({
  expect,
  onTestFinished,
}) => {
  const scene = await startScene([1])
  onTestFinished(() => scene.close())
  scene.disk.slow({ flushMs: 300 })
  await expect
    .poll(scene.health, PATIENT)
    .toMatch(/^0 Healthy.*\nThe disk \S+ of broker 1 is slow: flushes take \d+ ms.*\n$/)
  expect(await scene.doctor()).toContain('of broker 1 is slow')
  expect(await scene.get('/metrics')).toMatch(
    /^highwater_log_dir_recent_flush_seconds\{.*\} (0\.)?[1-9]/m,
  )
})

test(
  'a replica that has left the ISR for its disk is named, and makes the cluster unhealthy',
  { tags: 'long' },
  async ({ onTestFinished }) => {
    const scene = await startScene([1, 2, 3])
    onTestFinished(() => scene.close())
    scene.disk.slow({ flushMs: 1_000 })
    await expect
      .poll(scene.health, PATIENT)
      .toMatch(/^1 Not healthy.*Stepped aside: \d+ replicas? of broker 1, for a slow disk/s)
    expect(await scene.doctor()).toContain('of broker 1, for a slow disk')
    expect(await scene.get('/api/events')).toContain('disk.aside')
    await expect
      .poll(() => scene.get('/metrics'))
      .toMatch(/^highwater_replication_replicas_aside\{cause="slow"\} [1-9]/m)
  },
)

test('stalled commits are named while they wait, and only to those who may describe the topic', () => {
  const world = new SecuredWorld()
  return world.run(async () => {
    await world.start(1)
    const [admin, alice] = [await world.admin(), await world.user('alice')]
    await ask(admin, 'CreateAcls', { creations: [grant('alice', 'DESCRIBE CLUSTER')] })
    const configs = { 'message.timestamp.type': 'LogAppendTime' }
    const topic = await createTopic(admin, { name: 'secret', configs })
    await produce(admin, topic, 'first')
    const stallsFor = (user: typeof admin) =>
      user.send(DescribeStallsRequest, DescribeStallsResponse, {})
    world.node(1).machine.volume.stall(20_000)
    const written = produce(await world.admin(), topic, 'waits', { timeoutMs: 30_000 })
    await world.sleep(3_000)
    expect(await stallsFor(admin)).toMatchObject({ dirs: [{ state: 'ok' }], partitions: [] })
    await world.sleep(7_000)
    expect((await stallsFor(admin)).partitions).toMatchObject([{ topic: 'secret', waitsFor: [1] }])
    expect(await stallsFor(alice)).toMatchObject({ dirs: [{ state: 'hanging' }], partitions: [] })
    expect(await written).toBe(0)
    await world.sleep(2_000)
    expect(await stallsFor(admin)).toMatchObject({ dirs: [{ state: 'ok' }], partitions: [] })
  })
})
