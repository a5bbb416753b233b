export {
  consumedTopic,
  consumedTopics,
  groupSummary,
  groupSummaries,
  approximateGroupCount,
  sharePartitionCount,
} from './census.ts'
export type { ConsumedTopic, GroupSummary } from './census.ts'
export { groupConfig } from './config.ts'
export { groupCoordinator, renewSession } from './machine.ts'
export type { GroupCoordinator, GroupOptions } from './kind.ts'
export { loadGroupKinds } from './kinds.ts'
export { lookUpTxnOffsetEpochs } from './offsets/commit.ts'
export { StoredOffsets } from './offsets/stored.ts'
export { groupRequests } from './requests.ts'
