import type { Story } from '../release.ts'
import { addressFile } from './address-file.ts'
import { clusterBackup, erasedBackup, logBackup } from './backups.ts'
import { killedNode, stoppedNode } from './broker.ts'
import { emptiedQueue } from './emptied-queue.ts'
import { closedLog, killedLog, replicatedLog } from './logs.ts'
import { embeddedMachine, replicatedMachine } from './machines.ts'
import { embeddedOutboxes, replicatedOutboxes } from './outboxes.ts'
import { overlappingFrames } from './overlapping-frames.ts'
import { embeddedTimers, replicatedPipeline } from './pipelines.ts'
import { jobQueue } from './queue.ts'
import { schemaRegistry } from './registry.ts'
import { embeddedStore, replicatedStore } from './stores.ts'
import { streamsGroups } from './streams.ts'

/** The titles are the keys in `stored/`. */
export const STORIES: Readonly<Record<string, Story>> = {
  'a closed log': closedLog,
  'a log after a power cut': killedLog,
  'a replicated log': replicatedLog,
  'an embedded state machine': embeddedMachine,
  'a replicated state machine': replicatedMachine,
  'an embedded store': embeddedStore,
  'a replicated store': replicatedStore,
  'embedded stores with outboxes': embeddedOutboxes,
  'replicated stores with outboxes': replicatedOutboxes,
  'an embedded store with timers': embeddedTimers,
  'replicated stores with timers and topics': replicatedPipeline,
  'a stopped node': stoppedNode,
  'a node after a power cut': killedNode,
  'a journal with overlapping frames': overlappingFrames,
  'a node with streams groups': streamsGroups,
  'a backup of a log': logBackup,
  'a backup of a cluster': clusterBackup,
  'a backup of an erased topic': erasedBackup,
  'a job queue': jobQueue,
  'an emptied job queue': emptiedQueue,
  'a schema registry': schemaRegistry,
  'an address file': addressFile,
}
