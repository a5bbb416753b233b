/** @module-tag ci */
import { expect, test } from 'vitest'
import { sleep } from '#foundation/io'
import { OFFSETS_TOPIC, SHARE_STATE_TOPIC } from '#kafka/metadata'
import { ClusterClient } from '#client'
import { createTopics } from '#client/admin'
import { FinalError } from '../../src/libraries/queue/errors.ts'
import { JobQueue } from '../../src/libraries/queue/job-queue.ts'
import { findBacklogs } from '../../src/libraries/queue/storage/backlog.ts'
import { layoutOf } from '../../src/libraries/queue/storage/layout.ts'
import { gatherTopics } from '../../src/operations/doctor/facts/gather-topics.ts'
import { cluster } from '../node/storage/nodes.fixture.ts'
import { lettersOf } from './queue-world.fixture.ts'

const BOTH = 'broker,controller'
const SETTINGS = {
  'log.flush.before.ack': 'false',
  'default.replication.factor': '3',
  'min.insync.replicas': '2',
  'offsets.topic.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
}

/** Three nodes that acknowledge from the page cache. */
async function threeNodes() {
  const nodes = await cluster([BOTH, BOTH, BOTH], SETTINGS)
  const [first, ...peers] = nodes
  await first.start({}, peers)
  const { world } = first.machine
  const machine = world.machine('app')
  let starts = 0
  return {
    /** Runs a program, which is killed at its end. */
    run: async (main: (queue: JobQueue<string>, client: ClusterClient) => Promise<void>) => {
      const process = machine.process(`app ${++starts}`)
      const address = { host: 'm1', port: 9092 }
      const client = new ClusterClient(process.io as never, [address], 30_000, 'test')
      const opening = JobQueue.open<string>(client, 'mails', { report() {} })
      await world.settle(
        opening.then((queue) => main(queue, client)),
        { forMs: 120_000 },
      )
      process.kill()
    },
    cutPower: async () => {
      for (const node of nodes) node.machine.powerCut(0)
      for (const node of nodes) node.machine.powerOn()
      await first.start({}, peers)
    },
  }
}

test('after a power cut of all nodes, a job that is added again under its id runs once', async () => {
  const { run, cutPower } = await threeNodes()
  const ids = Array.from({ length: 20 }, (_, index) => `order ${index}`)
  const addAll = async (queue: JobQueue<string>) => {
    for (const [index, id] of ids.entries()) await queue.add(id, { id, delayMs: (index % 2) * 500 })
  }
  await run(addAll)
  await cutPower()
  await run(async (queue, client) => {
    await addAll(queue)
    const ran: string[] = []
    queue.work(({ value }) => void ran.push(value), { concurrency: 10 })
    await sleep(client.io.clock, 3_000)
    expect(ran.sort()).toEqual(ids.toSorted())
    const [facts] = await gatherTopics(client, ['mails'])
    expect(facts?.flushPurpose).toEqual({ reason: 'jobQueue', cause: 'mails' })
  })
})

/** Makes the cluster flush all acceptances, so that a job's original is gone for good. */
async function flushProgress(client: ClusterClient): Promise<void> {
  const configs = { 'flush.before.ack': 'true' }
  await createTopics(
    client,
    [OFFSETS_TOPIC, SHARE_STATE_TOPIC].map((name) => ({ name, configs })),
  )
}

test('waiting jobs survive a power cut while erase copies them forward', async () => {
  const { run, cutPower } = await threeNodes()
  await run(async (queue, client) => {
    await flushProgress(client)
    await Promise.all(Array.from({ length: 20 }, (_, index) => queue.add(`${index}`)))
    await sleep(client.io.clock, 8_000)
    void queue.erase()
    const acceptedEnd = async () =>
      (await findBacklogs(client, layoutOf('mails'), 'waiting'))[0]?.unfinishedFrom ?? 0
    while ((await acceptedEnd()) < 20) await sleep(client.io.clock, 50)
  })
  await cutPower()
  await run(async (queue, client) => {
    const ran = new Set<string>()
    queue.work(({ value }) => void ran.add(value), { concurrency: 10 })
    await sleep(client.io.clock, 5_000)
    expect(ran.size).toBe(20)
  })
})

test('a failed job survives a power cut as a retry or a dead letter', async () => {
  const { run, cutPower } = await threeNodes()
  await run(async (queue, client) => {
    await flushProgress(client)
    for (let count = 0; count < 20; count++) await queue.add(count % 2 === 0 ? 'retry' : 'dead')
    await sleep(client.io.clock, 8_000)
    const fail = ({ value }: { value: string }) => {
      throw value === 'dead' ? new FinalError('No such address') : new Error('Try later')
    }
    queue.work(fail, { pauseMs: 600_000 })
    while ((await queue.counts()).waiting > 0) await sleep(client.io.clock, 200)
  })
  await cutPower()
  await run(async (queue) => {
    expect(await lettersOf(queue)).toHaveLength(10)
    const delayed: unknown[] = []
    for await (const job of queue.jobs('delayed')) delayed.push(job)
    expect(delayed).toHaveLength(10)
  })
})
