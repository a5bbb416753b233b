/**
 * Request and response schemas of LeaveGroup, which removes members from a classic group.
 *
 * - Version 3 removes several members at once, by member id or group instance id (KIP-345).
 * - Version 4 switches to the flexible encoding.
 * - Version 5 adds each member's reason for leaving (KIP-800).
 */
import { array, field, int16, int32, message, nullable, string, text } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const LeaveGroupRequest = message(
  { name: 'LeaveGroupRequest', key: 13, versions: [0, 5], flexibleSince: 4 },
  {
    groupId: string,
    memberId: field(string, { until: 2 }),
    members: field(
      array({
        memberId: string,
        groupInstanceId: field(nullable(string), { default: null }),
        reason: field(nullable(text), { since: 5, default: null }),
      }),
      { since: 3 },
    ),
  },
)

export const LeaveGroupResponse = message(
  { name: 'LeaveGroupResponse', key: 13, versions: [0, 5], flexibleSince: 4 },
  {
    throttleTimeMs: field(int32, { since: 1 }),
    errorCode: int16,
    members: field(
      array({
        memberId: string,
        groupInstanceId: nullable(string),
        errorCode: int16,
      }),
      { since: 3 },
    ),
  },
)

export const LeaveGroupApi = defineApi(LeaveGroupRequest, LeaveGroupResponse, {
  refuse: (_request, errorCode) => ({ errorCode, members: [] }),
})
