/**
 * Request and response schemas of DescribeGroups, which returns the state and the members of
 * classic groups.
 *
 * - Version 3 adds authorized operations.
 * - Version 4 adds static members (KIP-345).
 * - Version 5 switches to the flexible encoding.
 * - Version 6 returns GROUP_ID_NOT_FOUND for an unknown group, which earlier versions describe as
 *   dead (KIP-1043).
 */
import { INT32_MIN } from '#foundation/base'
import {
  array,
  bool,
  bytes,
  field,
  int16,
  int32,
  message,
  nullable,
  string,
  text,
} from '#kafka/codec'
import { defineApi } from '../api.ts'

export const DescribeGroupsRequest = message(
  { name: 'DescribeGroupsRequest', key: 15, versions: [0, 6], flexibleSince: 5 },
  {
    groups: array(string),
    includeAuthorizedOperations: field(bool, { since: 3 }),
  },
)

export const DescribeGroupsResponse = message(
  { name: 'DescribeGroupsResponse', key: 15, versions: [0, 6], flexibleSince: 5 },
  {
    throttleTimeMs: field(int32, { since: 1 }),
    groups: array({
      errorCode: int16,
      errorMessage: field(nullable(text), { since: 6, default: null }),
      groupId: string,
      groupState: string,
      protocolType: string,
      protocolData: string,
      members: array({
        memberId: string,
        groupInstanceId: field(nullable(string), { since: 4, default: null }),
        clientId: string,
        clientHost: string,
        memberMetadata: bytes,
        memberAssignment: bytes,
      }),
      authorizedOperations: field(int32, { since: 3, default: INT32_MIN }),
    }),
  },
)

export const DescribeGroupsApi = defineApi(DescribeGroupsRequest, DescribeGroupsResponse, {
  refuse: ({ groups }, errorCode, errorMessage) => ({
    groups: groups.map((groupId) => ({
      errorCode,
      errorMessage,
      groupId,
      groupState: '',
      protocolType: '',
      protocolData: '',
      members: [],
    })),
  }),
})
