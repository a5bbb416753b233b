import type {
  AlterPartitionRequest,
  AlterPartitionResponse,
  AssignReplicasToDirsRequest,
  AssignReplicasToDirsResponse,
  FetchResponse,
} from '../protocol/index.ts'
import type { RestoreAppendRequest } from '../protocol/own/index.ts'

type DecodedBy<M extends { decode(...args: never[]): unknown }> = ReturnType<M['decode']>
type EncodedBy<M extends { toBuffer(version: number, draft: never): unknown }> = Parameters<
  M['toBuffer']
>[1]

/** AlterPartition as the controller gets it. */
export type AlterPartitionRequestData = DecodedBy<typeof AlterPartitionRequest>
/** Its answer. */
export type AlterPartitionResponseData = EncodedBy<typeof AlterPartitionResponse>
/** AssignReplicasToDirs as the controller gets it. */
export type AssignReplicasToDirsRequestData = DecodedBy<typeof AssignReplicasToDirsRequest>
/** Its answer. */
export type AssignReplicasToDirsResponseData = EncodedBy<typeof AssignReplicasToDirsResponse>
/** A leader's answer to a fetch. */
export type FetchResponseData = DecodedBy<typeof FetchResponse>
/** RestoreAppend as a leader gets it. */
export type RestoreAppendRequestData = DecodedBy<typeof RestoreAppendRequest>
