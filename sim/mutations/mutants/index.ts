import type { Mutant } from '../mutant.ts'
import { ackBeforeTheFlush } from './ack-before-the-flush.ts'
import { flushCoversWhatCameLater } from './flush-covers-what-came-later.ts'
import { failedFlushTriedAgain } from './failed-flush-tried-again.ts'
import { directoryNotFlushed } from './directory-not-flushed.ts'
import { renameWithoutFlush } from './rename-without-flush.ts'
import { tornTailServed } from './torn-tail-served.ts'
import { producersForgotten } from './producers-forgotten.ts'
import { logStartForgotten } from './log-start-forgotten.ts'
import { cleanMarkLeft } from './clean-mark-left.ts'
import { indexOutlivesItsLog } from './index-outlives-its-log.ts'
import { failedDirGoesOn } from './failed-dir-goes-on.ts'
import { journalReusedTooEarly } from './journal-reused-too-early.ts'
import { journalOutlivesItsTopic } from './journal-outlives-its-topic.ts'
import { namesakeInheritsCheckpoint } from './namesake-inherits-checkpoint.ts'
import { snapshotOfAnotherHistory } from './snapshot-of-another-history.ts'
import { sealedEndNotFlushed } from './sealed-end-not-flushed.ts'
import { twinsShareADirectory } from './twins-share-a-directory.ts'
import { heldFileEndsTheNode } from './held-file-ends-the-node.ts'
import { movedBeforeTheFlush } from './moved-before-the-flush.ts'
import { moveLeftHalfSwitched } from './move-left-half-switched.ts'
import { followerCutsToHighWatermark } from './follower-cuts-to-high-watermark.ts'
import { divergenceNotSeen } from './divergence-not-seen.ts'
import { followerSpeaksBeforeItsDisk } from './follower-speaks-before-its-disk.ts'
import { laggardsLeftOutAlone } from './laggards-left-out-alone.ts'
import { oldAcksInANewEpoch } from './old-acks-in-a-new-epoch.ts'
import { newLeaderShowsAll } from './new-leader-shows-all.ts'
import { voteNotKept } from './vote-not-kept.ts'
import { oldEpochCommittedByCount } from './old-epoch-committed-by-count.ts'
import { committedOnOneDisk } from './committed-on-one-disk.ts'
import { voterSpeaksBeforeItsDisk } from './voter-speaks-before-its-disk.ts'
import { anyReplicaMayLead } from './any-replica-may-lead.ts'
import { offsetAckedBeforeCommit } from './offset-acked-before-commit.ts'
import { producersKeptAfterACut } from './producers-kept-after-a-cut.ts'
import { acksAllMeansLeader } from './acks-all-means-leader.ts'
import { voteForAShorterLog } from './vote-for-a-shorter-log.ts'
import { secondVote } from './second-vote.ts'
import { sameLengthSameLog } from './same-length-same-log.ts'
import { twoChangesAtATime } from './two-changes-at-a-time.ts'
import { sameIdAnotherDisk } from './same-id-another-disk.ts'
import { firstOneBackLeads } from './first-one-back-leads.ts'
import { fullMapCommitsAbortedData } from './full-map-commits-aborted-data.ts'
import { markerTakenForAKey } from './marker-taken-for-a-key.ts'
import { markerGoesBeforeItsData } from './marker-goes-before-its-data.ts'
import { everyProducerBatchKept } from './every-producer-batch-kept.ts'
import { tombstonesKeptForEver } from './tombstones-kept-for-ever.ts'
import { awayReplicaMissesTombstone } from './away-replica-misses-tombstone.ts'
import { emptiedLogEnd } from './emptied-log-end.ts'
import { readFailsDuringSwap } from './read-fails-during-swap.ts'
import { uncommittedValueWins } from './uncommitted-value-wins.ts'
import { lostTailTakenForAGap } from './lost-tail-taken-for-a-gap.ts'
import { lateEndEndsTheNext } from './late-end-ends-the-next.ts'
import { lateBatchNotVerified } from './late-batch-not-verified.ts'
import { nextBatchJoinsTheLast } from './next-batch-joins-the-last.ts'
import { lateMarkerEndsTheNext } from './late-marker-ends-the-next.ts'
import { preparedForEver } from './prepared-for-ever.ts'
import { lateCommitIsFatal } from './late-commit-is-fatal.ts'
import { markerNotRetried } from './marker-not-retried.ts'
import { timeoutDoesNotFence } from './timeout-does-not-fence.ts'
import { readBeyondStableOffset } from './read-beyond-stable-offset.ts'
import { abortsOfOneSegment } from './aborts-of-one-segment.ts'
import { abortsFromTheIndex } from './aborts-from-the-index.ts'
import { snapshotLosesTransaction } from './snapshot-loses-transaction.ts'
import { abortedOffsetsStayPending } from './aborted-offsets-stay-pending.ts'
import { deposedCoordinatorAnswers } from './deposed-coordinator-answers.ts'
import { gapAfterARefusal } from './gap-after-a-refusal.ts'
import { liveOffsetsDifferFromLog } from './live-offsets-differ-from-log.ts'
import { sessionNeverEnds } from './session-never-ends.ts'
import { shortReplicaLeads } from './short-replica-leads.ts'
import { stringOutgrowsItsField } from './string-outgrows-its-field.ts'
import { deletedUserLogsIn } from './deleted-user-logs-in.ts'
import { allowHidesDeny } from './allow-hides-deny.ts'
import { fetchOutlivesItsPermission } from './fetch-outlives-its-permission.ts'
import { returnedPartitionHasNoOwner } from './returned-partition-has-no-owner.ts'
import { fencedMemberStaysOut } from './fenced-member-stays-out.ts'
import { commitNeedsNewestEpoch } from './commit-needs-newest-epoch.ts'
import { formerOwnerCommits } from './former-owner-commits.ts'
import { classicMemberKeepsHeirOut } from './classic-member-keeps-heir-out.ts'
import { noDowngradeByReplacement } from './no-downgrade-by-replacement.ts'
import { regexMatchesAPart } from './regex-matches-a-part.ts'
import { lateHeartbeatJoinsAgain } from './late-heartbeat-joins-again.ts'
import { movedGroupIsNotFound } from './moved-group-is-not-found.ts'
import { registryForgetsHighestId } from './registry-forgets-highest-id.ts'
import { registryMissesTombstone } from './registry-misses-tombstone.ts'
import { changeAppliedTwice } from './change-applied-twice.ts'
import { syncTrustsADeposedLeader } from './sync-trusts-a-deposed-leader.ts'
import { fullDiskConfirmsARead } from './full-disk-confirms-a-read.ts'
import { failedHandlerIsSkipped } from './failed-handler-is-skipped.ts'
import { doneWithoutItsMessage } from './done-without-its-message.ts'
import { lateResultCounts } from './late-result-counts.ts'
import { leaseOutlastsAPause } from './lease-outlasts-a-pause.ts'
import { recordAppliedByTwo } from './record-applied-by-two.ts'
import { inboxMissesALostEnd } from './inbox-misses-a-lost-end.ts'
import { inboxIgnoresTimestamps } from './inbox-ignores-timestamps.ts'
import { inboxReadsANamesake } from './inbox-reads-a-namesake.ts'
import { batchPublishedAgain } from './batch-published-again.ts'
import { anyMarkIsTrusted } from './any-mark-is-trusted.ts'
import { commitBeforeItsBatchIsNamed } from './commit-before-its-batch-is-named.ts'
import { timerOvertakesABacklog } from './timer-overtakes-a-backlog.ts'
import { timersByTheLocalClock } from './timers-by-the-local-clock.ts'
import { keysOvertake } from './keys-overtake.ts'
import { idsAgeByTheWallClock } from './ids-age-by-the-wall-clock.ts'
import { storeAnswersWithoutSync } from './store-answers-without-sync.ts'
import { lostRaceIsConfirmed } from './lost-race-is-confirmed.ts'
import { subscriberGetsALostRecord } from './subscriber-gets-a-lost-record.ts'
import { storeIgnoresAConflict } from './store-ignores-a-conflict.ts'
import { fencedWriterCommits } from './fenced-writer-commits.ts'
import { standbyBesideItsSibling } from './standby-beside-its-sibling.ts'
import { releaseStopsAtForeignLock } from './release-stops-at-foreign-lock.ts'
import { lockWithoutATimer } from './lock-without-a-timer.ts'
import { expiredLockIgnoresLimit } from './expired-lock-ignores-limit.ts'
import { acceptedBeforeItIsStored } from './accepted-before-it-is-stored.ts'
import { queueSkipsAfterALostTail } from './queue-skips-after-a-lost-tail.ts'
import { offsetOutlivesItsRecords } from './offset-outlives-its-records.ts'
import { pipeliningPassesTheBudget } from './pipelining-passes-the-budget.ts'
import { slowReaderIsCut } from './slow-reader-is-cut.ts'
import { anybodyIsAFollower } from './anybody-is-a-follower.ts'
import { sharedBytesOutliveACut } from './shared-bytes-outlive-a-cut.ts'
import { noSecondLook } from './no-second-look.ts'
import { offsetsReadLast } from './offsets-read-last.ts'
import { archiveContinuedByAny } from './archive-continued-by-any.ts'
import { archiveMissesTombstone } from './archive-misses-tombstone.ts'
import { doubtFailsAppendedRecords } from './doubt-fails-appended-records.ts'
import { oldOnlyVoterLeads } from './old-only-voter-leads.ts'
import { copyKeepsOldAddresses } from './copy-keeps-old-addresses.ts'
import { hangingLogKeepsOldMetadata } from './hanging-log-keeps-old-metadata.ts'
import { degradedDiskKeepsLeading } from './degraded-disk-keeps-leading.ts'
import { earlierHangBlocksTheNext } from './earlier-hang-blocks-the-next.ts'
import { healthyReplicaStaysOut } from './healthy-replica-stays-out.ts'
import { electionTimeoutNeverGrows } from './election-timeout-never-grows.ts'
import { epochsTakenForHistory } from './epochs-taken-for-history.ts'
import { gapNotReported } from './gap-not-reported.ts'
import { cleaningIgnoresHolds } from './cleaning-ignores-holds.ts'
import { producerIdsGivenAgain } from './producer-ids-given-again.ts'
import { reassignedBeforeTheFlush } from './reassigned-before-the-flush.ts'
import { retryNotFlushed } from './retry-not-flushed.ts'
import { transactionFlushedInPart } from './transaction-flushed-in-part.ts'
import { acceptedBeforeItsCopy } from './accepted-before-its-copy.ts'
import { moverCommitsFirst } from './mover-commits-first.ts'
import { trimmerTakesWaitingJobs } from './trimmer-takes-waiting-jobs.ts'
import { redeliveredJobRunsInPlace } from './redelivered-job-runs-in-place.ts'
import { idBackedUpWithoutItsJob } from './id-backed-up-without-its-job.ts'
import { idClaimedOnlyByItsWriter } from './id-claimed-only-by-its-writer.ts'
import { deletedJobsTakenForAGap } from './deleted-jobs-taken-for-a-gap.ts'
import { reusedSequenceIsARetry } from './reused-sequence-is-a-retry.ts'
import { uncommittedBatchesHideTheLast } from './uncommitted-batches-hide-the-last.ts'
import { newcomerWinsEveryRace } from './newcomer-wins-every-race.ts'
import { emptyReplicasLead } from './empty-replicas-lead.ts'
import { noRacksTakenForMany } from './no-racks-taken-for-many.ts'
import { offsetsFlushedBeforeOutput } from './offsets-flushed-before-output.ts'
import { oldTimestampExpiresAtOnce } from './old-timestamp-expires-at-once.ts'
import { readOnlyLogRunsAhead } from './read-only-log-runs-ahead.ts'
import { tailRunsAhead } from './tail-runs-ahead.ts'
import { logOpensWithoutSegments } from './log-opens-without-segments.ts'
import { backupKeepsErasedValues } from './backup-keeps-erased-values.ts'
import { storeReadWithItsTopics } from './store-read-with-its-topics.ts'
import { finishedJobIsCancelled } from './finished-job-is-cancelled.ts'
import { finishedJobsAreCounted } from './finished-jobs-are-counted.ts'

export const mutants: readonly Mutant[] = [
  ackBeforeTheFlush,
  flushCoversWhatCameLater,
  failedFlushTriedAgain,
  directoryNotFlushed,
  renameWithoutFlush,
  tornTailServed,
  producersForgotten,
  logStartForgotten,
  cleanMarkLeft,
  indexOutlivesItsLog,
  failedDirGoesOn,
  namesakeInheritsCheckpoint,
  journalReusedTooEarly,
  journalOutlivesItsTopic,
  snapshotOfAnotherHistory,
  logOpensWithoutSegments,
  tailRunsAhead,
  readOnlyLogRunsAhead,
  sealedEndNotFlushed,
  twinsShareADirectory,
  heldFileEndsTheNode,
  oldTimestampExpiresAtOnce,
  movedBeforeTheFlush,
  moveLeftHalfSwitched,
  followerCutsToHighWatermark,
  divergenceNotSeen,
  followerSpeaksBeforeItsDisk,
  laggardsLeftOutAlone,
  oldAcksInANewEpoch,
  newLeaderShowsAll,
  voteNotKept,
  oldEpochCommittedByCount,
  committedOnOneDisk,
  voterSpeaksBeforeItsDisk,
  anyReplicaMayLead,
  offsetAckedBeforeCommit,
  producersKeptAfterACut,
  reassignedBeforeTheFlush,
  offsetsFlushedBeforeOutput,
  noRacksTakenForMany,
  emptyReplicasLead,
  acksAllMeansLeader,
  voteForAShorterLog,
  secondVote,
  sameLengthSameLog,
  twoChangesAtATime,
  sameIdAnotherDisk,
  firstOneBackLeads,
  shortReplicaLeads,
  fullMapCommitsAbortedData,
  markerTakenForAKey,
  markerGoesBeforeItsData,
  everyProducerBatchKept,
  tombstonesKeptForEver,
  awayReplicaMissesTombstone,
  emptiedLogEnd,
  readFailsDuringSwap,
  uncommittedValueWins,
  lostTailTakenForAGap,
  sharedBytesOutliveACut,
  uncommittedBatchesHideTheLast,
  lateEndEndsTheNext,
  lateBatchNotVerified,
  nextBatchJoinsTheLast,
  lateMarkerEndsTheNext,
  preparedForEver,
  lateCommitIsFatal,
  markerNotRetried,
  timeoutDoesNotFence,
  readBeyondStableOffset,
  abortsOfOneSegment,
  abortsFromTheIndex,
  snapshotLosesTransaction,
  abortedOffsetsStayPending,
  liveOffsetsDifferFromLog,
  deposedCoordinatorAnswers,
  gapAfterARefusal,
  reusedSequenceIsARetry,
  sessionNeverEnds,
  deletedUserLogsIn,
  allowHidesDeny,
  fetchOutlivesItsPermission,
  returnedPartitionHasNoOwner,
  fencedMemberStaysOut,
  commitNeedsNewestEpoch,
  formerOwnerCommits,
  classicMemberKeepsHeirOut,
  noDowngradeByReplacement,
  regexMatchesAPart,
  lateHeartbeatJoinsAgain,
  movedGroupIsNotFound,
  standbyBesideItsSibling,
  releaseStopsAtForeignLock,
  lockWithoutATimer,
  expiredLockIgnoresLimit,
  acceptedBeforeItIsStored,
  queueSkipsAfterALostTail,
  offsetOutlivesItsRecords,
  acceptedBeforeItsCopy,
  retryNotFlushed,
  transactionFlushedInPart,
  moverCommitsFirst,
  trimmerTakesWaitingJobs,
  redeliveredJobRunsInPlace,
  finishedJobsAreCounted,
  finishedJobIsCancelled,
  idClaimedOnlyByItsWriter,
  idBackedUpWithoutItsJob,
  deletedJobsTakenForAGap,
  registryForgetsHighestId,
  registryMissesTombstone,
  changeAppliedTwice,
  storeIgnoresAConflict,
  newcomerWinsEveryRace,
  lostRaceIsConfirmed,
  subscriberGetsALostRecord,
  storeAnswersWithoutSync,
  idsAgeByTheWallClock,
  failedHandlerIsSkipped,
  fullDiskConfirmsARead,
  doneWithoutItsMessage,
  lateResultCounts,
  leaseOutlastsAPause,
  recordAppliedByTwo,
  inboxMissesALostEnd,
  inboxReadsANamesake,
  inboxIgnoresTimestamps,
  timerOvertakesABacklog,
  batchPublishedAgain,
  anyMarkIsTrusted,
  commitBeforeItsBatchIsNamed,
  timersByTheLocalClock,
  keysOvertake,
  syncTrustsADeposedLeader,
  fencedWriterCommits,
  pipeliningPassesTheBudget,
  slowReaderIsCut,
  anybodyIsAFollower,
  noSecondLook,
  offsetsReadLast,
  storeReadWithItsTopics,
  backupKeepsErasedValues,
  archiveMissesTombstone,
  gapNotReported,
  archiveContinuedByAny,
  epochsTakenForHistory,
  cleaningIgnoresHolds,
  producerIdsGivenAgain,
  stringOutgrowsItsField,
  doubtFailsAppendedRecords,
  electionTimeoutNeverGrows,
  hangingLogKeepsOldMetadata,
  healthyReplicaStaysOut,
  earlierHangBlocksTheNext,
  degradedDiskKeepsLeading,
  copyKeepsOldAddresses,
  oldOnlyVoterLeads,
]
