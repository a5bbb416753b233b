/**
 * Two queues after two calls of `cancelAll`. The second has ended right after its deciding commit, so
 * only its marks keep the jobs from running. One queue replays them, and the other has a snapshot.
 */
import assert from 'node:assert/strict'

import { present } from '#foundation/base'
import type { Queue } from '#libraries/queue/package'
import { eventually } from '../../harness/eventually.ts'
import { withNode } from '../node.ts'
import { listOf, load } from '../release.ts'
import type { Scene, Story } from '../release.ts'
import { watchingMachines } from './queue.ts'
import type { QueueMachine } from './queue.ts'

const NAMES = ['replayed', 'snapshotted']
/** The first is over when the sample is opened, and the second is not. */
const DELAY_MS = { soon: 20 * 60_000, late: 10 * 86_400_000 }
const IDS = ['cleared', 'cleared late', 'failed', 'marked', 'marked late', 'kept']

async function open(scene: Scene, brokers: string, name: string, errors: string[] = []) {
  const { openQueue } = await load(scene, 'queue/package')
  return openQueue<string>(name, { brokers, onError: ({ code }) => errors.push(code) })
}

/** The worker notes how far it has come, and the job's copy names the place of the first record. */
async function clearAndFail(queue: Queue<string>): Promise<void> {
  await queue.add('cleared', { id: 'cleared' })
  await queue.add('cleared late', { id: 'cleared late', delayMs: DELAY_MS.late })
  assert.equal(await queue.cancelAll(), 2)
  await queue.add('failed', { id: 'failed' })
  await new Promise<void>((started) => {
    const fail = (): never => {
      started()
      throw Object.assign(new Error('no such address'), { stack: 'at send' })
    }
    queue.work(fail, { pauseMs: DELAY_MS.soon / 2 })
  })
  await queue.close()
}

function failAfterMarks(machine: QueueMachine): void {
  const commit = machine.commit.bind(machine)
  machine.commit = async (...args) => {
    const result = await commit(...args)
    if (JSON.stringify(args[0]).includes('"emptied ')) throw new Error('the caller has died')
    return result
  }
}

async function write(scene: Scene, brokers: string, name: string): Promise<void> {
  await clearAndFail(await open(scene, brokers, name))
  const machines: QueueMachine[] = []
  const onOpen = (machine: QueueMachine): void => {
    machines.push(machine)
    failAfterMarks(machine)
  }
  await watchingMachines(scene, onOpen, async () => {
    const queue = await open(scene, brokers, name)
    await queue.add('marked', { id: 'marked' })
    await queue.add('marked, without an id')
    await queue.add('marked soon', { delayMs: DELAY_MS.soon })
    await queue.add('marked late', { id: 'marked late', delayMs: DELAY_MS.late })
    await assert.rejects(queue.cancelAll(), /the caller has died/)
    await queue.add('kept', { id: 'kept' })
    await queue.add('kept soon', { delayMs: DELAY_MS.soon })
    if (name === 'snapshotted')
      await present(machines.at(-1), 'The queue has opened its state').snapshot()
    await queue.close()
  })
}

async function ask(scene: Scene, brokers: string, name: string): Promise<object> {
  const errors: string[] = []
  const queue = await open(scene, brokers, name, errors)
  try {
    const found = {
      counts: await queue.counts(),
      waiting: await listOf(queue.jobs('waiting'), ({ value }) => value),
      delayed: await listOf(queue.jobs('delayed'), ({ value }) => value),
      states: await Promise.all(IDS.map(async (id) => `${id}: ${(await queue.get(id))?.state}`)),
    }
    await queue.add('new, with a cleared id', { id: 'cleared' })
    const ran: string[] = []
    queue.work(({ value }) => void ran.push(value))
    // The marked jobs lie ahead of these three, so the wait does not end before their turn.
    await eventually('the jobs after the marks', () => ran.length >= 3 || undefined)
    return { ...found, ran: ran.toSorted(), errors }
  } finally {
    await queue.close()
  }
}

export const emptiedQueue: Story = {
  since: 9,
  write: (scene) =>
    withNode(scene, {}, async ({ brokers }) => {
      for (const name of NAMES) await write(scene, brokers, name)
    }),
  ask: (scene) =>
    withNode(scene, {}, ({ brokers }) => Promise.all(NAMES.map((it) => ask(scene, brokers, it)))),
}
