/**
 * Request and response schemas of DeleteGroups, which deletes groups that have no members.
 *
 * - Version 2 switches to the flexible encoding.
 * - Version 3 adds error messages.
 */
import { array, field, int16, int32, message, nullable, string, text } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const DeleteGroupsRequest = message(
  { name: 'DeleteGroupsRequest', key: 42, versions: [0, 3], flexibleSince: 2 },
  {
    groupsNames: array(string),
  },
)

export const DeleteGroupsResponse = message(
  { name: 'DeleteGroupsResponse', key: 42, versions: [0, 3], flexibleSince: 2 },
  {
    throttleTimeMs: field(int32),
    results: array({
      groupId: string,
      errorCode: int16,
      errorMessage: field(nullable(text), { since: 3, default: null }),
    }),
  },
)

export const DeleteGroupsApi = defineApi(DeleteGroupsRequest, DeleteGroupsResponse, {
  refuse: ({ groupsNames }, errorCode, errorMessage) => ({
    results: groupsNames.map((groupId) => ({ groupId, errorCode, errorMessage })),
  }),
})
