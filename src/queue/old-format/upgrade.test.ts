import { describe, expect, it } from 'vitest'
import { inWorld } from '../queue-world.fixture.ts'
import type { QueueWorld } from '../queue-world.fixture.ts'
import { SharedState } from '../state/shared-state.ts'
import { newIdClaim, newJob } from '../storage/job-record.ts'
import { JobStore } from '../storage/job-store.ts'
import { layoutOf } from '../storage/layout.ts'
import { readSizeLimits } from '../storage/setup.ts'

/** An old queue, in which a worker has started the job 'a' and not the job 'b'. */
async function openOldQueue(world: QueueWorld) {
  const queue = await world.open('q', { keepsOldFormat: true })
  const [client, layout] = [world.client(), layoutOf('q')]
  const store = new JobStore(client, layout, await readSizeLimits(client, layout))
  const shared = new SharedState(client, layout, { report() {}, warn() {} })
  const nowMs = client.io.clock.wallMs()
  const jobOf = (id: string) => ({
    ...newJob(id, Buffer.from('""')),
    claim: newIdClaim(client.io.entropy, id, nowMs),
  })
  const [started, waiting] = [jobOf('a'), jobOf('b')]
  await shared.commit('claim', { jobs: [started, waiting] })
  await shared.commit('take', { jobs: [{ ...started, delivery: 1 }], ends: [], nowMs })
  return { queue, store, shared, started, waiting, dueMs: nowMs + 60_000 }
}

describe('a job that has started before the upgrade', () => {
  for (const event of ['moved', 'stored'] as const) {
    it(
      `does not wait again after a late report that it was ${event}`,
      inWorld(async (world) => {
        const { queue, shared, started, waiting } = await openOldQueue(world)
        await queue.upgrade()
        await shared.refresh()
        for (const job of [started, waiting]) await shared.record(job, event)
        expect(await queue.get('b')).toMatchObject({ state: 'waiting' })
        const status = await queue.get('a')
        await queue.add('', { id: 'a' })
        const ran: string[] = []
        queue.work(({ id }) => ran.push(id))
        await queue.idle()
        expect({ status, ran }).toEqual({ status: null, ran: [] })
      }),
    )
  }

  it(
    'does not wait again for a first delay whose end the mover has yet to commit',
    inWorld(async (world) => {
      const { queue, store, started, dueMs } = await openOldQueue(world)
      await store.add({ ...started, dueMs })
      await queue.upgrade()
      expect(await queue.get('a')).toBeNull()
      expect(await queue.cancel('a')).toBe(false)
    }),
  )

  for (const state of ['delayed', 'waiting']) {
    it(
      `can be found and cancelled while it is ${state} for another start`,
      inWorld(async (world) => {
        const { queue, store, started, dueMs } = await openOldQueue(world)
        const change = state === 'delayed' ? { attempts: 1, dueMs } : { interruptions: 1 }
        await store.add({ ...started, ...change })
        await queue.upgrade()
        expect(await queue.get('a')).toMatchObject({ state })
        expect(await queue.cancel('a')).toBe(true)
      }),
    )
  }
})
