/** The markers and the names in a log dir are on disk before anything relies on them. */
import { expect, test } from 'vitest'
import { unflushed, unflushedBefore } from '../../../foundation/simulated/disk/unflushed.fixture.ts'
import { T0, TOPIC_ID, withScene } from '../moves/moving.fixture.ts'
import { writeContiguousMarker, writeDataLossMarker } from './markers.ts'
import { removePartitionDir } from './partition-dirs.ts'
import { probeDisk } from './probe.ts'

const DIRECTORIES = /^name \/a\/t-0[^/]*$/

test(
  'a marker is written and removed durably',
  withScene(async ({ disk }, _, volume) => {
    await writeContiguousMarker(disk, '/b')
    expect(unflushed(volume, /contiguous/)).toEqual([])
    for (const logEnd of [5, 0]) {
      await writeDataLossMarker(disk, '/b', logEnd)
      expect(unflushed(volume, /lost/)).toEqual([])
    }
  }),
)

test(
  'a log that becomes a stray has its new name on disk',
  withScene(async ({ manager }, log, volume) => {
    await log.flush()
    await manager.markStray(manager.get('t', 0)!)
    expect(unflushed(volume, DIRECTORIES)).toEqual([])
  }),
)

test(
  'a deleted log has its new name on disk before its checkpoint entries go',
  withScene(async (scene, _, volume) => {
    await scene.manager.close()
    await scene.start()
    const early = unflushedBefore(volume, 'rename', /^\/a\/recovery-point/, DIRECTORIES)
    await scene.manager.delete('t', 0)
    expect(early()).toEqual([])
  }),
)

test(
  "a stray's files go only when its name says on disk that it is deleted",
  withScene(async ({ manager, io }, _, volume) => {
    await manager.close()
    const early = unflushedBefore(volume, 'remove', /delete$/, DIRECTORIES)
    const dir = { ...T0, logDir: '/a', name: 't-0', suffix: null, topicId: TOPIC_ID, sizeBytes: 0 }
    await removePartitionDir(io, { ...dir, content: 'log' })
    expect(early()).toEqual([])
  }),
)

test(
  'a flushed log that gets its missing topic id has it on disk',
  withScene(async (scene, _, volume) => {
    await scene.manager.close()
    scene.disk.removeFile('/a/t-0/partition.metadata')
    await scene.start()
    await scene.log()
    expect(volume.durableBytes('/a/t-0/partition.metadata').toString()).toContain(TOPIC_ID)
    expect(unflushed(volume, /partition.metadata/)).toEqual([])
  }),
)

test(
  'a probe reaches the device',
  withScene(async (_, log, volume) => {
    expect([await probeDisk(log.state.env), unflushed(volume, /^content .*probe/)]).toEqual([
      true,
      [],
    ])
  }),
)
