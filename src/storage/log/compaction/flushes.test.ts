/** Each step of a swap is on disk before the next relies on it. swap-files.ts has the steps. */
import { expect, test } from 'vitest'
import { unflushed, unflushedBefore } from '../../../foundation/simulated/disk/unflushed.fixture.ts'
import { withRig } from './cleaned-log.fixture.ts'
import { SegmentRewrite } from './rewrite.ts'

test(
  'a swap flushes each step before the next',
  withRig({}, async (rig) => {
    const { volume } = rig.machine
    const steps = {
      oldSnapshots: unflushedBefore(volume, 'rename', /\.cleaned$/, /\.snapshot$/),
      indexesBeforeCommit: unflushedBefore(volume, 'rename', /log\.cleaned$/, /(cleaned|swap)$/),
      commitBeforeRemoval: unflushedBefore(volume, 'remove', /\.log$/, /swap$/),
      removalBeforeNewName: unflushedBefore(volume, 'rename', /log\.swap$/, /\.log$/),
      logBeforeIndexes: unflushedBefore(volume, 'rename', /index\.swap$/, /\.log$/),
      end: () => unflushed(volume, /swap$/),
    }
    rig.segment('a=1')
    rig.segment('a=2')
    await rig.sleep()
    expect(await rig.text()).toBe('1:a=2')
    for (const [step, early] of Object.entries(steps)) expect(early(), step).toEqual([])
  }),
)

test(
  'a rewrite begins with all segments on disk, since their markers decide what it keeps',
  withRig({}, async (rig) => {
    rig.segment('a=1')
    const look = async () => unflushed(rig.machine.volume, /\.log$/)
    expect(await SegmentRewrite.run(rig.log.state, { throttle: async () => {} }, look)).toEqual([])
  }),
)
