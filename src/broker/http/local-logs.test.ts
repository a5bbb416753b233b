import { expect, test } from 'vitest'
import { withScene } from '../../storage/log/moves/moving.fixture.ts'
import { unflushed } from '../../foundation/simulated/disk/unflushed.fixture.ts'
import { flushLogs } from './local-logs.ts'

test(
  "the records that a flush of a node's logs has counted are on disk",
  withScene(async ({ io, manager }, _, volume) => {
    expect(await flushLogs({ clock: io.clock, logs: manager }, null)).toBe(6)
    expect(unflushed(volume, /\.log$/)).toEqual([])
  }),
)
