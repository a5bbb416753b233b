/** Builds the response that refuses a whole request. Each API has its error codes in other places. */
import * as m from '../../protocol/index.ts'
import type { Message } from '../../wire/index.ts'

type Refuse = (request: unknown, errorCode: number) => unknown

function refusal<Request, Response>(
  request: Message<Request, never>,
  _response: Message<unknown, Response>,
  refuse: (request: Request, errorCode: number) => NoInfer<Response>,
): [string, Refuse] {
  return [request.name.replace(/Request$/, ''), refuse as Refuse]
}

const atTop = (_request: unknown, errorCode: number) => ({ errorCode })

interface Partitioned {
  readonly topics: readonly { name: string; partitions: readonly { partitionIndex: number }[] }[]
}

const inPartitions = ({ topics }: Partitioned, errorCode: number) => ({
  topics: topics.map((topic) => ({
    ...topic,
    partitions: topic.partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
  })),
})

const NO_BYTES = Buffer.alloc(0)

/** By the name of the API. `exchange.ts` handles Produce and Metadata. */
export const refusals: ReadonlyMap<string, Refuse> = new Map([
  refusal(m.FetchRequest, m.FetchResponse, ({ topics }, errorCode) => ({
    // A request in a fetch session may list no partitions (KIP-227).
    errorCode: topics.length === 0 ? errorCode : 0,
    responses: topics.map((topic) => ({
      ...topic,
      partitions: topic.partitions.map(({ partition }) => ({
        partitionIndex: partition,
        errorCode,
        highWatermark: -1,
        abortedTransactions: [],
        records: NO_BYTES,
      })),
    })),
  })),
  refusal(m.ListOffsetsRequest, m.ListOffsetsResponse, inPartitions),
  refusal(m.OffsetCommitRequest, m.OffsetCommitResponse, inPartitions),
  refusal(m.OffsetFetchRequest, m.OffsetFetchResponse, ({ topics, groups }, errorCode) => ({
    errorCode,
    topics: (topics ?? []).map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map((partitionIndex) => ({
        partitionIndex,
        committedOffset: -1,
        metadata: '',
        errorCode,
      })),
    })),
    groups: groups.map(({ groupId }) => ({ groupId, topics: [], errorCode })),
  })),
  refusal(m.FindCoordinatorRequest, m.FindCoordinatorResponse, (request, errorCode) => {
    const nobody = { errorCode, errorMessage: null, nodeId: -1, host: '', port: -1 }
    return { ...nobody, coordinators: request.coordinatorKeys.map((key) => ({ key, ...nobody })) }
  }),
  refusal(m.JoinGroupRequest, m.JoinGroupResponse, ({ memberId }, errorCode) => ({
    errorCode,
    protocolName: '',
    leader: '',
    memberId,
    members: [],
  })),
  refusal(m.SyncGroupRequest, m.SyncGroupResponse, (_request, errorCode) => ({
    errorCode,
    assignment: NO_BYTES,
  })),
  refusal(m.HeartbeatRequest, m.HeartbeatResponse, atTop),
  refusal(m.LeaveGroupRequest, m.LeaveGroupResponse, atTop),
  refusal(m.CreateTopicsRequest, m.CreateTopicsResponse, ({ topics }, errorCode) => ({
    topics: topics.map(({ name }) => ({ name, errorCode, errorMessage: null })),
  })),
  refusal(m.DeleteTopicsRequest, m.DeleteTopicsResponse, ({ topics, topicNames }, errorCode) => ({
    responses: [...topics, ...topicNames.map((name) => ({ name }))].map((it) => ({
      ...it,
      errorCode,
    })),
  })),
  refusal(m.InitProducerIdRequest, m.InitProducerIdResponse, (_request, errorCode) => ({
    errorCode,
    producerEpoch: -1,
  })),
  refusal(m.AddPartitionsToTxnRequest, m.AddPartitionsToTxnResponse, (request, errorCode) => ({
    errorCode,
    resultsByTopicV3AndBelow: request.v3AndBelowTopics.map(({ name, partitions }) => ({
      name,
      resultsByPartition: partitions.map((partitionIndex) => ({
        partitionIndex,
        partitionErrorCode: errorCode,
      })),
    })),
  })),
  refusal(m.AddOffsetsToTxnRequest, m.AddOffsetsToTxnResponse, atTop),
  refusal(m.TxnOffsetCommitRequest, m.TxnOffsetCommitResponse, inPartitions),
  refusal(m.EndTxnRequest, m.EndTxnResponse, atTop),
])
