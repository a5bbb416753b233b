/**
 * The recovery table decides whether a log may have lost records, and what its owner may do then.
 * It has one section for each moment at which that question arises. Callers gather the facts and
 * carry out the outcome; they add no conditions of their own. Pure.
 *
 * README.md in this folder explains the outcomes. `recovery-table.test.ts` tries every combination
 * of facts. "Electable" means that the controller may elect a replica without it catching up first.
 */
import { decisionTable } from './decision-table.ts'

export const recoveryTable = {
  /** Recovery has found the end of a log. */
  logOpened: decisionTable(
    [
      // The log ends before an offset that it is known to have reached.
      'isShort',
      // It lacks records that were both flushed and committed. No power cut explains that.
      'lacksDurableRecords',
    ],
    [
      // short durable
      ['N      N', 'intact'],
      ['Y      N', 'markShort'],
      ['-      Y', 'markDurableLoss'],
    ],
  ),

  /** A program opens an embedded log, which has no other replica to get records from. */
  embeddedLogOpening: decisionTable(
    [
      // The log's files show that confirmed records are missing.
      'hasLoss',
      // A move of the log to or from a cluster has begun, and must be able to end.
      'ignoresLoss',
      // The option `acceptLossFrom` names the first lost offset.
      'isLossAccepted',
      // The log's start or a snapshot is left, from which a replay can begin.
      'hasState',
      // Only the first segments are missing.
      'isAtStart',
    ],
    [
      // loss ignores accepted state start
      ['N     -       -        -     -', 'open'],
      ['Y     Y       -        -     -', 'open'],
      ['Y     N       N        -     -', 'refuse'],
      ['Y     N       Y        N     -', 'refuse'],
      ['Y     N       Y        Y     Y', 'open'],
      ['Y     N       Y        Y     N', 'truncateAndOpen'],
    ],
  ),

  /** A controller starts, and its metadata log has no records. */
  metadataLogEmpty: decisionTable(
    [
      // A log dir shows that a node with a metadata log has run there.
      'hasSignOfUse',
      // That log dir has a `meta.properties`, so it is part of this node.
      'isSignInOwnDir',
      // It is `metadata.log.dir` itself, so this voter may have voted with the lost log.
      'isSignInMetadataDir',
      // No other node can give the metadata log back.
      'isOnlyVoter',
    ],
    [
      // sign own metadata only
      ['N     -   -        -', 'start'],
      ['Y     N   -        -', 'warnAndStart'],
      ['Y     Y   -        Y', 'refuseNewCluster'],
      ['Y     Y   Y        N', 'refuseNewVoter'],
      ['Y     Y   N        N', 'warnAndStart'],
    ],
  ),

  /** A broker starts, and finds checkpoints or the remains of a move, but not their partition. */
  directoryMissing: decisionTable(
    [
      // The metadata assigns a partition with this name to this broker.
      'isAssigned',
      // The missing directory may have belonged to that topic, not to an earlier one of its name.
      'mayHaveHeld',
      // The cluster's `metadata.version` lets a broker report a replica as lost (KIP-858).
      'canDeclareLost',
    ],
    [
      // assigned held declare
      ['N         -    -', 'forget'],
      ['Y         N    -', 'forget'],
      ['Y         Y    Y', 'declareLost'],
      ['Y         Y    N', 'keepCheckpoints'],
    ],
  ),

  /** A broker starts its replicas. No log is open yet. */
  brokerStarted: decisionTable(
    [
      // The replica is in the ISR, the ELR (eligible leader replicas, KIP-966) or the last known ELR.
      'isElectable',
      // The metadata shows that an earlier process has withdrawn the replica from elections.
      'wasWithdrawn',
      // The partition has other replicas.
      'hasPeers',
      // The partition's directory exists.
      'hasLog',
      // The metadata places the replica in a log dir that the broker has registered.
      'isDirectoryOnline',
      // The previous process stopped cleanly, under the broker epoch that the metadata has.
      'wasCleanShutdown',
    ],
    [
      // electable withdrawn peers log online clean
      ['N          -         -     -   -      -', 'skipVerification'],
      ['Y          Y         -     -   -      -', 'withdraw'],
      ['Y          N         N     -   -      -', 'skipVerification'],
      ['Y          N         Y     Y   Y      Y', 'skipVerification'],
      ['Y          N         Y     Y   Y      N', 'markUnverified'],
      ['Y          N         Y     Y   N      -', 'markUnverified'],
      ['Y          N         Y     N   Y      -', 'markUnverified'],
      ['Y          N         Y     N   N      -', 'withdraw'],
    ],
  ),

  /** Another replica leads the partition of an unverified replica. */
  peerElected: decisionTable(
    [
      // The replica is in the ISR or the ELR. Otherwise it must catch up before it can be elected.
      'isElectable',
      // The election was unclean, which accepts the loss of whatever the leader lacks.
      'isUncleanElection',
    ],
    [
      // electable unclean
      ['Y          N', 'stayUnverified'],
      ['Y          Y', 'skipVerification'],
      ['N          -', 'skipVerification'],
    ],
  ),

  /** The controller has elected this replica, which does not lead yet. */
  elected: decisionTable(
    [
      // The topic is being restored from a backup. The restore resends what a new leader lacks.
      'isRestoring',
      // The partition has other replicas.
      'hasPeers',
      // The log lacks records that were both flushed and committed.
      'lacksDurableRecords',
      // The replica was marked as unverified, or its log is short.
      'isUnverified',
      // The controller has marked the election as unclean.
      'isUncleanElection',
      // As in `brokerStarted`. The only broker of a cluster keeps its leader epochs through a clean
      // restart, so new records would get both the offsets and the epoch of lost ones.
      'wasCleanShutdown',
      // The replica has had no role since its log was opened.
      'isFirstRole',
    ],
    [
      // restoring peers durable unverified unclean clean first
      ['-          Y     N       N          N       -     -', 'lead'],
      ['-          N     N       N          N       Y     -', 'lead'],
      ['-          N     N       N          N       N     N', 'lead'],
      ['-          N     N       N          N       N     Y', 'leadAfterCrash'],

      ['Y          -     Y       -          -       -     -', 'leadWithoutVerification'],
      ['Y          -     N       Y          -       -     -', 'leadWithoutVerification'],
      ['Y          -     N       N          Y       -     -', 'leadWithoutVerification'],

      ['N          Y     Y       -          -       -     -', 'verify'],
      ['N          Y     N       Y          -       -     -', 'verify'],
      ['N          Y     N       N          Y       -     -', 'verify'],

      ['N          N     Y       -          -       -     -', 'verifyOnlyCopy'],
      ['N          N     N       Y          N       Y     -', 'verify'],
      ['N          N     N       Y          N       N     -', 'leadWithoutVerification'],
      ['N          N     N       -          Y       -     -', 'leadWithoutVerification'],
    ],
  ),

  /** An elected, unverified replica has asked its peers for their log ends. */
  peersProbed: decisionTable(
    [
      // A peer has not responded, and its time to do so is not over.
      'isResponsePending',
      // An operator has forced the election, or the topic allows unclean elections.
      'isLossAccepted',
      // The best known log lacks records that the local log had both flushed and committed.
      'lacksDurableRecords',
      // The best known log lacks records that are known to have existed.
      'lacksRecords',
      // A peer's log is not known.
      'hasSilentPeer',
      // The current leader epoch may be the one in which the lost records were written.
      'mayReuseEpoch',
      // A peer's log is better than the local one.
      'hasBetterPeer',
    ],
    [
      // pending accepted durable lacks silent reuse better
      ['Y        -        -       -     -      -     -', 'probeAgain'],

      ['N        N        Y       -     Y      -     -', 'awaitPeers'],
      ['N        N        Y       -     N      -     -', 'awaitOperator'],
      ['N        N        N       Y     Y      -     -', 'awaitPeers'],
      // A power cut may take records that were not flushed yet: the topic's settings allow that.
      ['N        N        N       Y     N      Y     -', 'renewEpoch'],
      ['N        N        N       Y     N      N     Y', 'handOver'],
      ['N        N        N       Y     N      N     N', 'lead'],
      ['N        N        N       N     -      -     Y', 'handOver'],
      ['N        N        N       N     -      -     N', 'lead'],

      ['N        Y        -       Y     -      Y     -', 'renewEpoch'],
      ['N        Y        -       Y     -      N     Y', 'handOver'],
      ['N        Y        -       Y     -      N     N', 'lead'],
      ['N        Y        -       N     -      -     Y', 'handOver'],
      ['N        Y        -       N     -      -     N', 'lead'],
    ],
  ),

  /** A partition has no leader, and its replica on this active broker is known to lack records. */
  leaderless: decisionTable(
    [
      // The partition's directory exists.
      'hasLog',
      // The replica has told the controller not to elect it.
      'isWithdrawn',
      // The replica is in the ISR or the ELR.
      'isElectable',
      // The topic allows unclean elections.
      'isLossAccepted',
      // Another round of probes may end differently, for example because an awaited broker is back.
      'isRetryDue',
      // `min.insync.replicas` is set above 1.
      'requiresSecondCopy',
      // The partition has another replica, not counting those that a reassignment is still adding.
      'isReplicated',
      // A log dir of this broker has failed, and may hold the log.
      'hasFailedLogDir',
      // All other replicas are on active brokers, in log dirs that are online.
      'arePeersOnline',
    ],
    [
      // Apache Kafka's controller elects a replica only when its log dir is reported a second time.
      // log withdrawn electable accepted retry second replicated failed peers
      ['Y    N         Y         -        -     -      -          -      -', 'standForElection'],
      ['Y    N         N         -        -     -      -          -      -', 'wait'],
      ['Y    Y         -         Y        -     -      -          -      -', 'standForElection'],
      ['Y    Y         -         N        Y     -      -          -      -', 'standForElection'],
      ['Y    Y         -         N        N     -      -          -      -', 'wait'],

      // Another replica has each committed record. So this one is elected with an empty log, and
      // then hands the leadership over to the longest log.
      ['N    -         -         -        -     Y      Y          N      Y', 'standForElection'],
      ['N    -         -         -        -     Y      Y          N      N', 'wait'],
      ['N    -         -         -        -     Y      Y          Y      -', 'wait'],
      // A partition with one replica commits on that replica, whatever `min.insync.replicas` says.
      ['N    -         -         -        -     Y      N          -      -', 'wait'],
      ['N    -         -         -        -     N      -          -      -', 'wait'],
    ],
  ),
} as const
