export {
  controlTypes,
  KRaftVersionRecord,
  LeaderChangeMessage,
  SnapshotFooterRecord,
  SnapshotHeaderRecord,
  VotersRecord,
} from './storage/control-records.ts'
export { QuorumError } from './error.ts'
export type { QuorumErrorCode } from './error.ts'
export type { DirectoryIdentity, FeatureLevels } from './format/format.ts'
export { planFormat } from './format/format-plan.ts'
export type { FormatFlags, FormatNode } from './format/format-plan.ts'
export { formatDirectories, readBootstrapRecords, readIdentity } from './format/format-driver.ts'
export type { FormatDeps, FormatOptions, FormattedDirectory } from './format/format-driver.ts'
export { METADATA_LOG, METADATA_LOG_DIRECTORY, openMetadataLog } from './storage/log-driver.ts'
export {
  isStoredLogIntact,
  readStoredImage,
  readStoredVoters,
  inspectMetadataLog,
} from './storage/stored-driver.ts'
export type { MetadataFiles } from './storage/stored-driver.ts'
export { METADATA_BATCH_SIZE_MAX } from './storage/metadata-batch.ts'
export {
  isIdOfRestore,
  isRestoredClusterId,
  newRestoredClusterId,
  newUnpreparedClusterId,
} from './format/format.ts'
export { judgeNewVoter } from './format/new-voter.ts'
export type { PeerReport } from './format/new-voter.ts'
export { askPeer, listenAsUnformatted } from './format/new-voter-driver.ts'
export { Quorum } from './quorum-driver.ts'
export type { Appended } from './quorum-driver.ts'
export type { KnownLeader, LeaderChange, QuorumOptions } from './quorum-options.ts'
export type { MetadataListener } from './delivery-driver.ts'
export { QUORUM_STATE_FILE } from './storage/quorum-state.ts'
export type { QuorumDeps } from './replica-driver.ts'
export type { HostPort, QuorumTimings } from './core/state.ts'
export { RETENTION_DEFAULTS } from './snapshots/snapshot-generator-driver.ts'
export type { RetentionOptions } from './snapshots/snapshot-generator-driver.ts'
export {
  BOOTSTRAP_FILE,
  decodeSnapshot,
  encodeSnapshot,
  parseSnapshotFileName,
} from './snapshots/snapshot-file.ts'
export type { Snapshot, SnapshotId } from './snapshots/snapshot-file.ts'
export type { Voter, VoterEndpoint, VoterSet } from './core/voters.ts'
export type { LocalHealth } from './replica-driver.ts'
