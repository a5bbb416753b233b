/** @module-tag ci */
import { expect, it } from 'vitest'
import { inWorld } from '../queue-world.fixture.ts'
import { newIdClaim } from '../../../src/libraries/queue/storage/job-record.ts'
import { layoutOf } from '../../../src/libraries/queue/storage/layout.ts'
import { isDiscarded, rowOfId } from '../../../src/libraries/queue/state/rows.ts'
import type { RowState } from '../../../src/libraries/queue/state/rows.ts'
import { SharedState } from '../../../src/libraries/queue/state/shared-state.ts'
import { summarize } from '../../../src/libraries/queue/state/summary.ts'

it(
  'a partial copy answers as the whole state does, before and after snapshots and later changes',
  inWorld(async (world) => {
    await world.open('q')
    const open = () => new SharedState(world.client(), layoutOf('q'))
    const [whole, reader] = [open(), open()]
    const { entropy } = whole.client.io
    const jobOf = (id: string) => ({ id, dueMs: 0, claim: newIdClaim(entropy, id, 1) })
    const jobs = Array.from({ length: 17_000 }, (_, at) => jobOf(`${at}`))
    await Promise.all(jobs.map((job) => whole.recordDedupKey(job)))
    await whole.load()
    const some = () => jobs.filter(() => entropy.random() < 0.005)
    for (let round = 0; round < 4; round++) {
      // It stores a snapshot.
      if (round === 2) await whole.erase()
      const added = some().map(({ id }, at) => jobOf(round === 1 ? `new ${at % 9}` : id))
      await Promise.all(added.map((job) => whole.recordDedupKey(job)))
      jobs.push(...added)
      if (round !== 1) {
        await whole.commit('cancel', { jobs: some().map(({ claim }) => claim), nowMs: 2 })
        await whole.commit('start', {
          jobs: some().map((it) => ({ ...it, delivery: 1 })),
          positions: [],
          nowMs: 2,
        })
      }
      await whole.load()
      const id = round === 3 ? '16999' : '15000'
      const answersOf = (state: RowState) => [
        { ...summarize(state), entryCount: 0 },
        jobs.filter((job) => isDiscarded(state, job)),
        rowOfId(state, id),
      ]
      const part = (await reader.readPart(id)) as RowState
      expect(answersOf(part)).toEqual(answersOf(whole.loaded))
      expect(part.rows.size).toBeLessThan(12_000)
    }
  }),
)
