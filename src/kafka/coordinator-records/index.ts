/** The records that coordinators store in the internal topics. Each subdirectory has an entry of its own, so that a node loads only the schemas that it uses. */
export { encodePrefixed, hash64, historyEpochField, NO_HISTORY, OWN_TAG } from './encoding.ts'
export type { DraftRecord, RecordLayout } from './encoding.ts'
export {
  keyOf,
  readGroupKey,
  readSubjectKey,
  TargetEpochValue,
  TargetValue,
  valueOf,
} from './group-layouts.ts'
export {
  emptyGroupRecord,
  groupKey,
  groupMetadataRecord,
  groupTombstone,
  offsetCommitRecord,
  offsetTombstone,
  readGroupMetadata,
  readKey,
  readOffsetCommit,
  readValue,
} from './offsets-and-groups.ts'
export type { CommittedOffset } from './offsets-and-groups.ts'
