import { expect, test, vi } from 'vitest'
import { present } from '#foundation/base'
import { Trace } from '#foundation/simulated'
import { BackupEventLog } from '../../src/operations/backup/service/event-log.ts'
import { Backup } from './backup.ts'
import { Ledger } from './ledger.ts'
import { drawQueue } from './profile.ts'
import { Scene } from './scene.ts'

const HISTORY = 'answers.queue-state.history'

test.each([
  ['accepts a gap in a history that expires', HISTORY, HISTORY, false, 0],
  ['refuses a hole in a history that expires', HISTORY, HISTORY, true, 1],
  ['refuses a gap in a history that lasts', null, HISTORY, false, 1],
  ['refuses a gap in another topic', HISTORY, 'answers', false, 1],
])("the checker of a queue's backup %s", (_, expiringTopic, topic, isHole, failureCount) => {
  const scene = new Scene(drawQueue(1), Trace.none)
  scene.expiringTopic = expiringTopic
  const fail = vi.spyOn(scene.world, 'fail')
  const { store } = new Backup(scene, new Ledger(scene))
  const node = present(scene.cluster.nodes[0], 'a cluster has a node')
  const io = node.ioOf(node.machine.process('highwater'))
  const hole = isHole && { hole: { topicId: 'id' } }
  const gap = { topic, partition: 0, offset: 10, offsetEnd: 11, noticedMs: 0, ...hole }
  new BackupEventLog(io, store.handle(io.clock, 'node').url).note({ kind: 'gap', gap })
  expect(fail).toHaveBeenCalledTimes(failureCount)
})
