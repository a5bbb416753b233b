/** The types of the protocol messages that replication sends and receives. */
import type {
  AlterPartitionRequest,
  AlterPartitionResponse,
  AssignReplicasToDirsRequest,
  AssignReplicasToDirsResponse,
  FetchResponse,
} from '#kafka/protocol'
import type { RestoreAppendRequest } from '#kafka/protocol/extensions'

type DecodedBy<M extends { decode(...args: never[]): unknown }> = ReturnType<M['decode']>
type EncodedBy<M extends { toBuffer(version: number, draft: never): unknown }> = Parameters<
  M['toBuffer']
>[1]

/** A decoded AlterPartition request, as the controller receives it. */
export type AlterPartitionRequestData = DecodedBy<typeof AlterPartitionRequest>
/** The controller's AlterPartition response. */
export type AlterPartitionResponseData = EncodedBy<typeof AlterPartitionResponse>
/** A decoded AssignReplicasToDirs request, as the controller receives it. */
export type AssignReplicasToDirsRequestData = DecodedBy<typeof AssignReplicasToDirsRequest>
/** The controller's AssignReplicasToDirs response. */
export type AssignReplicasToDirsResponseData = EncodedBy<typeof AssignReplicasToDirsResponse>
/** A decoded Fetch response. */
export type FetchResponseData = DecodedBy<typeof FetchResponse>
/** A decoded RestoreAppend request: Highwater's own API that appends batches from a backup. */
export type RestoreAppendRequestData = DecodedBy<typeof RestoreAppendRequest>
