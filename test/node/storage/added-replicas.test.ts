/**
 * A replica that a reassignment adds never goes on from the folder of an earlier assignment.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import { present } from '#foundation/base'
import {
  AlterPartitionReassignmentsRequest,
  AlterPartitionReassignmentsResponse,
} from '#kafka/protocol'
import { cluster } from './nodes.fixture.ts'

const SETTINGS = { 'log.dir.reserve.bytes': '0', 'log.flush.journal.bytes': '1048576' }

/** Node 2 leads `t-0` and node 3 follows it. Node 4 is down, so a move that names it never ends. */
async function started() {
  const [controller, ...brokers] = await cluster(
    ['controller', 'broker', 'broker', 'broker'],
    SETTINGS,
  )
  const [leader, node, absent] = brokers
  const image = () =>
    present(controller.running.metadata.image.topics.byName('t')?.partitions[0], 'It exists')
  const until = async (isSo: () => boolean) => {
    for (let i = 0; i < 600 && !isSo(); i++) await controller.pass(100)
    expect(isSo()).toBe(true)
  }
  const move = async (replicas: number[]) => {
    const topics = [{ name: 't', partitions: [{ partitionIndex: 0, replicas }] }]
    await leader.ask((it) =>
      it.send(AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, { topics }),
    )
    await until(() => image().replicas.join() === replicas.join())
  }
  await controller.start({}, brokers)
  await absent.stop()
  await leader.create('t', [2, 3])
  expect(await leader.produce('t')).toBe(0)
  const mark = async () => node.disk.writeFile('/a/t-0/mark', Buffer.alloc(0))
  await mark()
  const inSync = () => until(() => image().isr.includes(3))
  const steps = {
    stop: () => node.stop(),
    kill: async () => {
      node.kill()
      await until(() => !image().isr.includes(3))
    },
    start: () => node.start(),
    /** The metadata log is ahead of the log dir, as after a start that ended half-way. */
    'fetch only metadata': async () =>
      node.restore('/a/__cluster_metadata-0', leader.files('/a/__cluster_metadata-0')),
    remove: () => move([2]),
    add: () => move([2, 3]),
    'begin to add': () => move([2, 3, 4]),
    'add another': () => move([2, 3, 4]),
    copy: () => inSync().then(mark),
  }
  /** Returns the folders of `t-0` in the end, and which of them have been marked. */
  return async (story: string) => {
    for (const step of story.split(', ')) await steps[step as keyof typeof steps]()
    await inSync()
    expect(await leader.produce('t')).toBe(1)
    return node.disk
      .list('/a')
      .filter(({ name }) => /^t-0($|.*-stray$)/.test(name))
      .map(({ name }) => {
        const age = node.disk.exists(`/a/${name}/mark`) ? 'old' : 'new'
        return `${age} ${name === 't-0' ? 'replica' : 'stray'}`
      })
      .sort()
  }
}

test.for([
  'kill, remove, start, add',
  'stop, remove, start, add',
  'kill, remove, add, start',
  'stop, remove, start, stop, add, start',
  'kill, remove, add, fetch only metadata, start',
  'remove, begin to add, copy, kill, remove, add, start',
])('an added replica starts empty, and its old folder stays a stray: %s', async (story) => {
  const play = await started()
  expect(await play(story)).toEqual(['new replica', 'old stray'])
})

test.for([
  'kill, add another, start',
  'remove, begin to add, copy, kill, start',
  'remove, begin to add, copy, stop, start, kill, start',
])('a replica that has stayed assigned keeps its log: %s', async (story) => {
  const play = await started()
  expect(await play(story)).toEqual(['old replica'])
})
