/**
 * Request and response schemas of Heartbeat, which keeps a member of a classic group alive, and
 * tells it of rebalances.
 *
 * - Version 3 adds static members (KIP-345).
 * - Version 4 switches to the flexible encoding.
 */
import { field, int16, int32, message, nullable, string } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const HeartbeatRequest = message(
  { name: 'HeartbeatRequest', key: 12, versions: [0, 4], flexibleSince: 4 },
  {
    groupId: string,
    generationId: int32,
    memberId: string,
    groupInstanceId: field(nullable(string), { since: 3, default: null }),
  },
)

export const HeartbeatResponse = message(
  { name: 'HeartbeatResponse', key: 12, versions: [0, 4], flexibleSince: 4 },
  {
    throttleTimeMs: field(int32, { since: 1 }),
    errorCode: int16,
  },
)

export const HeartbeatApi = defineApi(HeartbeatRequest, HeartbeatResponse, {
  refuse: (_request, errorCode) => ({ errorCode }),
})
