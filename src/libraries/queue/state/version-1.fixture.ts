/** Writes what a program of Highwater 0.3 has written, in its stored form. */
import type { ClusterClient } from '#client'
import { newIdClaim, newJob } from '../storage/job-record.ts'
import type { JobRecord } from '../storage/job-record.ts'
import { JobStore } from '../storage/job-store.ts'
import { layoutOf } from '../storage/layout.ts'
import { readSizeLimits } from '../storage/setup.ts'
import { toJobRef } from './machine.ts'
import { loadReplicatedLog } from './replicated-log.ts'

/** For a queue that has no shared state yet. */
export async function version1Of(client: ClusterClient, name: string) {
  const { clock, entropy } = client.io
  const layout = layoutOf(name)
  const store = new JobStore(client, layout, await readSizeLimits(client, layout))
  const log = await (await loadReplicatedLog()).ReplicatedLog.open(client.fork(), layout.state, {})
  const commit = (type: string, jobs: JobRecord[], fields = {}) =>
    log.commit(JSON.stringify({ type, jobs: jobs.map(toJobRef), nowMs: clock.wallMs(), ...fields }))
  await commit('claim', [])
  const jobOf = (id: string, delayMs = 0): JobRecord => ({
    ...newJob(id, Buffer.from(JSON.stringify(id)), delayMs && clock.wallMs() + delayMs),
    claim: newIdClaim(entropy, id, clock.wallMs()),
  })
  return {
    store,
    log,
    jobOf,
    async add(...jobs: JobRecord[]): Promise<void> {
      await Promise.all(jobs.map((job) => store.add(job)))
      await commit('claim', jobs)
    },
    start: (job: JobRecord) => commit('take', [job], { ends: [] }),
    async cancel(job: JobRecord): Promise<void> {
      await commit('askForAll', [])
      await commit('beginCancel', [job])
      await commit('endCancel', [job], { duplicates: [], isWaiting: true })
    },
  }
}
