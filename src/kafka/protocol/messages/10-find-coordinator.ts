/**
 * Request and response schemas of FindCoordinator, which finds the broker that coordinates a group,
 * a transaction or a share-partition.
 *
 * - Version 1 adds key types and error messages.
 * - Version 3 switches to the flexible encoding.
 * - Version 4 looks up several keys at once, each with its own result (KIP-699).
 * - Version 5 may return TRANSACTION_ABORTABLE (KIP-890).
 * - Version 6 supports share groups, whose key is `groupId:topicId:partition` (KIP-932).
 */
import { array, field, int16, int32, int8, message, nullable, string, text } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const FindCoordinatorRequest = message(
  { name: 'FindCoordinatorRequest', key: 10, versions: [0, 6], flexibleSince: 3 },
  {
    key: field(string, { until: 3 }),
    /** 0: group, 1: transaction, 2: share partition. */
    keyType: field(int8, { since: 1 }),
    coordinatorKeys: field(array(string), { since: 4 }),
  },
)

export const FindCoordinatorResponse = message(
  { name: 'FindCoordinatorResponse', key: 10, versions: [0, 6], flexibleSince: 3 },
  {
    throttleTimeMs: field(int32, { since: 1 }),
    errorCode: field(int16, { until: 3 }),
    errorMessage: field(nullable(text), { since: 1, until: 3 }),
    nodeId: field(int32, { until: 3 }),
    host: field(string, { until: 3 }),
    port: field(int32, { until: 3 }),
    coordinators: field(
      array({
        key: string,
        nodeId: int32,
        host: string,
        port: int32,
        errorCode: int16,
        errorMessage: nullable(text),
      }),
      { since: 4 },
    ),
  },
)

export const FindCoordinatorApi = defineApi(FindCoordinatorRequest, FindCoordinatorResponse, {
  refuse: ({ coordinatorKeys }, errorCode, errorMessage) => {
    const nobody = { errorCode, errorMessage, nodeId: -1, host: '', port: -1 }
    return { ...nobody, coordinators: coordinatorKeys.map((key) => ({ key, ...nobody })) }
  },
})
