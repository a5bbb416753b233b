import type { Story } from '../release.ts'
import { addressFile } from './address-file.ts'
import { clusterBackup, logBackup } from './backups.ts'
import { killedNode, stoppedNode } from './broker.ts'
import { closedLog, killedLog, replicatedLog } from './logs.ts'
import { embeddedMachine, replicatedMachine } from './machines.ts'
import { jobQueue } from './queue.ts'
import { schemaRegistry } from './registry.ts'
import { embeddedStore, replicatedStore } from './stores.ts'

/** The titles are the keys in `stored/`. */
export const STORIES: Readonly<Record<string, Story>> = {
  'a closed log': closedLog,
  'a log after a power cut': killedLog,
  'a replicated log': replicatedLog,
  'an embedded state machine': embeddedMachine,
  'a replicated state machine': replicatedMachine,
  'an embedded store': embeddedStore,
  'a replicated store': replicatedStore,
  'a stopped node': stoppedNode,
  'a node after a power cut': killedNode,
  'a backup of a log': logBackup,
  'a backup of a cluster': clusterBackup,
  'a job queue': jobQueue,
  'a schema registry': schemaRegistry,
  'an address file': addressFile,
}
