/**
 * The handlers for each kind of listener. ApiVersions advertises only the APIs in the listener's
 * list.
 */
import type { Handler } from '../handler.ts'
import type { ControllerServices, NodeServices } from '../services.ts'
import { alterConfigs, controllerConfigHandlers, incrementalAlterConfigs } from './alter-configs.ts'
import { alterReplicaLogDirs } from './alter-replica-log-dirs.ts'
import { appendAtEnd } from './append-at-end.ts'
import { apiVersions, unexpectedSaslHandlers } from './api-versions-and-sasl.ts'
import { actAsUser, httpCall } from './console.ts'
import { clusterAdminHandlers, interNodeHandlers } from './controller-requests.ts'
import { deleteRecords } from './delete-records.ts'
import { describeCluster, describeControllers } from './describe-cluster.ts'
import { describeConfigs } from './describe-configs.ts'
import { describeLogDirs } from './describe-log-dirs.ts'
import { describeProducers } from './describe-producers.ts'
import { describeTopicPartitions } from './describe-topic-partitions.ts'
import { envelope } from './envelope.ts'
import { fetch } from './fetch.ts'
import { findCoordinator } from './find-coordinator.ts'
import { groupHandlers } from './groups.ts'
import { describeStalls } from './describe-stalls.ts'
import { eraseRecords } from './erase-records.ts'
import { flushGroup } from './flush-group.ts'
import { holdTransactions } from './hold-transactions.ts'
import { listConfigResources } from './list-config-resources.ts'
import { listOffsets } from './list-offsets.ts'
import { metadata } from './metadata.ts'
import { offsetForLeaderEpoch } from './offset-for-leader-epoch.ts'
import { offsetHandlers } from './offsets.ts'
import { probeDisks } from './probe-disks.ts'
import { produce } from './produce.ts'
import { quorumAdminHandlers, quorumForwarders, quorumHandlers } from './quorum.ts'
import { restoreAppend } from './restore-append.ts'
import { describeAcls, describeClientQuotas, describeUserScramCredentials } from './security.ts'
import { shareGroupHandlers } from './share-groups.ts'
import { shareStateHandlers } from './share-state.ts'
import { shareFetchHandlers } from './share-fetch.ts'
import { topicHandlers } from './topics.ts'
import { transactionAdminHandlers } from './transaction-admin.ts'
import { transactionHandlers } from './transactions.ts'
import { consumerGroupHandlers } from './consumer-groups.ts'
import { streamsGroupHandlers } from './streams-groups.ts'

const commonHandlers = [
  apiVersions,
  ...unexpectedSaslHandlers,
  describeAcls,
  describeConfigs,
  probeDisks,
]
/** The admin APIs that the controller executes, whichever node receives the request. */
const controllerBoundHandlers = [...topicHandlers, ...clusterAdminHandlers]

export const handlers = sortByApiKey([
  ...commonHandlers,
  ...controllerBoundHandlers,
  produce,
  fetch,
  ...shareFetchHandlers,
  listOffsets,
  offsetForLeaderEpoch,
  deleteRecords,
  describeProducers,
  describeLogDirs,
  alterReplicaLogDirs,
  metadata,
  describeTopicPartitions,
  describeCluster,
  findCoordinator,
  ...groupHandlers,
  ...offsetHandlers,
  ...transactionHandlers,
  ...transactionAdminHandlers,
  ...shareGroupHandlers,
  ...shareStateHandlers,
  alterConfigs,
  incrementalAlterConfigs,
  listConfigResources,
  describeClientQuotas,
  describeUserScramCredentials,
  ...quorumForwarders,
  ...consumerGroupHandlers,
  ...streamsGroupHandlers,
  // The remaining APIs are private to Highwater.
  httpCall, // Tunnels an HTTP request of the web console.
  actAsUser, // Makes the connection impersonate a user of the web console.
  restoreAppend, // Appends batches from a backup at their original offsets.
  appendAtEnd, // A compare-and-swap append, conditional on the log end offset.
  eraseRecords, // Removes deleted records from the disks.
  flushGroup, // Puts a group's offsets on the disks.
  describeStalls, // Names slow disks, and commits that stand still.
  holdTransactions, // Briefly pauses transaction state changes, for a consistent backup.
])

/** The APIs that brokers may forward to the controller in an Envelope. */
const forwardableHandlers = [
  ...controllerBoundHandlers,
  ...controllerConfigHandlers,
  ...quorumAdminHandlers,
]

export const controllerHandlers = sortByApiKey<ControllerServices>([
  ...commonHandlers,
  ...forwardableHandlers,
  envelope(forwardableHandlers),
  ...interNodeHandlers,
  ...quorumHandlers,
  describeControllers,
])

function sortByApiKey<Services extends NodeServices>(
  list: Handler<Services>[],
): readonly Handler<Services>[] {
  return list.sort((a, b) => a.api.key - b.api.key)
}

/**
 * The APIs on the private port through which the backup archiver, which copies the logs to the
 * backup storage, reads from its broker.
 */
export const archiverHandlers = sortByApiKey([
  apiVersions,
  fetch,
  listOffsets,
  offsetForLeaderEpoch,
  holdTransactions,
])

/** The APIs on the private port through which a single node reads its stores for the metrics. */
export const storeReaderHandlers = sortByApiKey([
  apiVersions,
  metadata,
  describeConfigs,
  fetch,
  listOffsets,
  offsetForLeaderEpoch,
  appendAtEnd,
])
