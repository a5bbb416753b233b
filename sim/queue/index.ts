import { loadReplicatedLog } from '#libraries/queue'
import type { Simulation } from '../seeds.ts'
import { describeQueue, drawQueue } from './profile.ts'
import type { QueueProfile } from './profile.ts'
import { QueueScenario } from './run.ts'

await loadReplicatedLog()

/** Programs that add jobs and work on them with the real `highwater/queue`, and their cluster. */
export const queue: Simulation<QueueProfile> = {
  name: 'queue',
  draw: drawQueue,
  describe: describeQueue,
  run: (profile, { trace }) => new QueueScenario(profile, trace).run(),
}
