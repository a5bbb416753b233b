import type { Simulation } from '../seeds.ts'
import { describeBackup, drawBackup } from './profile.ts'
import type { BackupProfile } from './profile.ts'
import { BackupScenario } from './run.ts'

/** A cluster that archives to a store, and the clusters that are restored from it. */
export const backup: Simulation<BackupProfile> = {
  name: 'backup',
  draw: drawBackup,
  describe: describeBackup,
  run: (profile, { trace }) => new BackupScenario(profile, trace).run(),
}
