/**
 * A share group can lose its state while its members run. The group's coordinator makes it again,
 * so each kind of member must wait for that, and then get every record.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import { sleep } from '#foundation/io'
import { SHARE_STATE_TOPIC } from '#kafka/metadata'
import { ClusterClient } from '#client'
import { consumeAsQueue } from '#client/consumer'
import { JobQueue } from '../../../src/libraries/queue/job-queue.ts'
import { cluster } from '../../node/storage/nodes.fixture.ts'
import type { TestNode } from '../../node/storage/nodes.fixture.ts'

const BOTH = 'broker,controller'
const SETTINGS = {
  'log.flush.before.ack': 'false',
  'default.replication.factor': '3',
  'min.insync.replicas': '2',
  'offsets.topic.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
}
const JOBS = Array.from({ length: 30 }, (_, index) => index)

type Nodes = readonly [TestNode, ...TestNode[]]

async function cutPower(nodes: Nodes): Promise<void> {
  for (const { machine } of nodes) machine.powerCut(0)
  for (const { machine } of nodes) machine.powerOn()
  await nodes[0].start({}, nodes.slice(1))
}

const deleteStateTopic = ([first]: Nodes): Promise<void> => first.delete(SHARE_STATE_TOPIC)

test.for([
  ['worker', 'a power cut before the first flush', cutPower],
  ['consumer', 'a power cut before the first flush', cutPower],
  ['worker', `the deletion of ${SHARE_STATE_TOPIC}`, deleteStateTopic],
  ['consumer', `the deletion of ${SHARE_STATE_TOPIC}`, deleteStateTopic],
] as const)('a %s outlasts %s', async ([member, , loseState]) => {
  const nodes = await cluster([BOTH, BOTH, BOTH], SETTINGS)
  const [first, ...peers] = nodes
  await first.start({}, peers)
  const { world } = first.machine
  const { io } = world.machine('app').process('app')
  const client = new ClusterClient(io as never, [{ host: 'm1', port: 9092 }], 30_000, 'test')
  const errors: string[] = []
  const queue = await world.settle(
    JobQueue.open<number>(client, 'mails', {
      report: ({ code, message }) => {
        if (code !== 'UNAVAILABLE') errors.push(message)
      },
    }),
  )
  for (const job of JOBS.slice(0, 20)) await world.settle(queue.add(job))
  const taken = new Set<number>()
  const take = async (job: number) => {
    taken.add(job)
    await sleep(io.clock, 20)
  }
  if (member === 'worker') queue.work(({ value }) => take(value))
  else {
    void consumeAsQueue(client, {
      groupId: 'mails',
      topics: ['mails'],
      signal: new AbortController().signal,
      stopsAtEnd: false,
      warn: () => {},
      take: async ({ records }) => {
        for (const { value } of records) await take(Number(value))
        return records.map(() => 'accept')
      },
    }).catch((error: unknown) => errors.push(String(error)))
  }
  for (let step = 0; step < 500 && taken.size < 3; step++) await first.pass(10)
  expect(taken.size).toBeGreaterThanOrEqual(3)

  await loseState(nodes)
  for (const job of JOBS.slice(20)) await world.settle(queue.add(job))
  // The coordinator looks for lost state once a minute.
  for (let step = 0; step < 90 && taken.size < JOBS.length; step++) await first.pass(1_000)
  expect(errors).toEqual([])
  expect(taken).toEqual(new Set(JOBS))
})
