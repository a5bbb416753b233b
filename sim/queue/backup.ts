/** Lets the nodes back up while workers delete the jobs that are done. The store has no faults. */
import type { Telemetry } from '../../src/io/index.ts'
import { SimStore } from '../index.ts'
import { Violation } from '../violation.ts'
import type { Scene } from './scene.ts'

/** Call it before the nodes start. They lose no record, so every error of the backup is false. */
export function watchBackup(scene: Scene): void {
  const { world, cluster, profile } = scene
  const { clock } = world.machine('store').process('store').io
  const store = new SimStore(clock, { seed: profile.seed, faults: { delayMsMax: 10 } })
  for (const node of cluster.nodes) {
    node.ioOf = (process) => {
      const { io, name } = process
      const log: Telemetry['log'] = (level, event, message, fields) => {
        io.telemetry.log(level, event, message, fields)
        if (process.isDead || !event.startsWith('backup.')) return
        if (event === 'backup.working') scene.count('working backups')
        if (level === 'error') world.fail(new Violation('false alarm', `${event}: ${message}`))
      }
      return {
        ...io,
        telemetry: { metrics: io.telemetry.metrics, log },
        openStore: () => Promise.resolve(store.handle(io.clock, name)),
      }
    }
  }
}
