/** Rows of the APIs that write and read partitions. */
import * as m from '../../protocol/index.ts'
import { BATCH_HEADER_SIZE, isTransactional, readBatchHeader } from '../../records/index.ts'
import type { Decoded } from '../../wire/index.ts'
import { fetchingReplica } from '../fetch-reading.ts'
import { gated, row, topicGate } from './row.ts'
import type { Row } from './row.ts'

const { TOPIC_AUTHORIZATION_FAILED } = m.errorCodes
const AS_CONSUMER = { replicaId: -1, replicaState: { replicaId: -1, replicaEpoch: -1 } }

export const recordRows: readonly Row[] = [
  gated(m.ProduceRequest, (asking, request) => {
    const id = request.transactionalId
    const needsId = id !== null && hasTransactionalBatch(request)
    const errorCode = needsId ? asking.access.check('WRITE', 'TRANSACTIONAL_ID', id) : 0
    return errorCode === 0 ? topicGate(asking, 'WRITE') : () => errorCode
  }),

  row(m.FetchRequest, m.FetchResponse, (request, asking, serve) => {
    const { access, apiVersion } = asking
    if (fetchingReplica(request, apiVersion) === null) {
      return serve(request, { useGate: topicGate(asking, 'READ') })
    }
    const useGate = () => (access.has('CLUSTER_ACTION', 'CLUSTER') ? 0 : TOPIC_AUTHORIZATION_FAILED)
    // Drop a replica id that the caller may not use: a follower's fetch session can evict others.
    const isReplica = access.may('CLUSTER_ACTION', 'CLUSTER')
    return serve(isReplica ? request : { ...request, ...AS_CONSUMER }, { useGate })
  }),

  gated(m.ListOffsetsRequest, (asking) => topicGate(asking, 'DESCRIBE')),
  gated(m.DeleteRecordsRequest, (asking) => topicGate(asking, 'DELETE')),
  gated(m.DescribeProducersRequest, (asking) => topicGate(asking, 'READ')),
  gated(m.OffsetForLeaderEpochRequest, (asking) =>
    asking.access.has('CLUSTER_ACTION', 'CLUSTER') ? () => 0 : topicGate(asking, 'DESCRIBE'),
  ),
]

function hasTransactionalBatch({ topicData }: Decoded<typeof m.ProduceRequest>): boolean {
  return topicData.some(({ partitionData }) =>
    partitionData.some(
      ({ records }) =>
        records !== null &&
        records.length >= BATCH_HEADER_SIZE &&
        isTransactional(readBatchHeader(records, 0)),
    ),
  )
}
