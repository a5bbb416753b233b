/**
 * Request and response schemas of ListGroups, which lists the groups that this broker coordinates.
 *
 * - Version 3 switches to the flexible encoding.
 * - Version 4 adds each group's state, and a filter by state (KIP-518).
 * - Version 5 adds each group's type, and a filter by type (KIP-848).
 */
import { array, field, int16, int32, message, string } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const ListGroupsRequest = message(
  { name: 'ListGroupsRequest', key: 16, versions: [0, 5], flexibleSince: 3 },
  {
    statesFilter: field(array(string), { since: 4 }),
    typesFilter: field(array(string), { since: 5 }),
  },
)

export const ListGroupsResponse = message(
  { name: 'ListGroupsResponse', key: 16, versions: [0, 5], flexibleSince: 3 },
  {
    throttleTimeMs: field(int32, { since: 1 }),
    errorCode: int16,
    groups: array({
      groupId: string,
      protocolType: string,
      groupState: field(string, { since: 4 }),
      groupType: field(string, { since: 5 }),
    }),
  },
)

export const ListGroupsApi = defineApi(ListGroupsRequest, ListGroupsResponse, {
  refuse: (_request, errorCode) => ({ errorCode, groups: [] }),
})
