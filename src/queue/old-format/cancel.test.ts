import { expect, it, vi } from 'vitest'
import { Canceller } from '../admin/cancel.ts'
import { inWorld } from '../queue-world.fixture.ts'
import { SharedState } from '../state/shared-state.ts'
import { findBacklogs, readJobs } from '../storage/backlog.ts'
import type { StoredJob } from '../storage/backlog.ts'
import { newIdClaim, newJob } from '../storage/job-record.ts'
import { JobStore } from '../storage/job-store.ts'
import { layoutOf } from '../storage/layout.ts'
import { readSizeLimits } from '../storage/setup.ts'

for (const [isStarted, isUpgraded] of [
  [true, false],
  [true, true],
  [false, false],
  [false, true],
]) {
  const job = isStarted ? 'starts' : 'is claimed'
  it(
    `a cancel says ${!isStarted} if a job with a duplicate ${job} after the scan${isUpgraded ? ' and an upgrade' : ''}`,
    inWorld(async (world) => {
      const queue = await world.open('q', { keepsOldFormat: true })
      const [client, layout] = [world.client(), layoutOf('q')]
      const store = new JobStore(client, layout, await readSizeLimits(client, layout))
      const shared = new SharedState(client, layout, { report() {}, warn() {} })
      const nowMs = client.io.clock.wallMs()
      // Two calls of `add` have written their records, and have yet to record their claims.
      for (let calls = 0; calls < 2; calls++) {
        const claim = newIdClaim(client.io.entropy, 'a', nowMs)
        await store.add({ ...newJob('a', Buffer.from('""')), claim })
      }
      const stored: StoredJob[] = []
      for await (const page of readJobs(client, await findBacklogs(client, layout, 'waiting')))
        stored.push(...page)
      const [first = expect.unreachable('no job')] = stored

      const commit = shared.commit.bind(shared)
      vi.spyOn(shared, 'commit').mockImplementation(async (...call) => {
        if (call[0] !== 'beginCancel') return commit(...call)
        if (isUpgraded) await queue.upgrade().then(() => shared.refresh())
        await commit('claim', { jobs: stored.map((it) => it.job) })
        const ends = [[first.partitionLabel, first.offset + 1]] as const
        if (isStarted) await commit('take', { jobs: [{ ...first.job, delivery: 1 }], ends, nowMs })
        return commit(...call)
      })
      const canceller = new Canceller(client, shared)
      await canceller.cancel(new Set(['a']))
      expect(canceller.cancelled.has('a')).toBe(!isStarted)
    }),
  )
}
