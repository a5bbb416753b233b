/**
 * Request and response schemas of DeleteAcls, which removes the ACLs that match filters, and
 * returns them.
 *
 * - Version 1 is the oldest served. It has pattern types (KIP-290).
 * - Version 2 switches to the flexible encoding.
 * - Version 3 adds users as a resource type (KIP-373).
 */
import { array, field, int16, int32, int8, message, nullable, string, text } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const DeleteAclsRequest = message(
  { name: 'DeleteAclsRequest', key: 31, versions: [1, 3], flexibleSince: 2 },
  {
    filters: array({
      resourceTypeFilter: int8,
      resourceNameFilter: nullable(string),
      patternTypeFilter: field(int8, { default: 3 }),
      principalFilter: nullable(string),
      hostFilter: nullable(string),
      operation: int8,
      permissionType: int8,
    }),
  },
)

export const DeleteAclsResponse = message(
  { name: 'DeleteAclsResponse', key: 31, versions: [1, 3], flexibleSince: 2 },
  {
    throttleTimeMs: field(int32),
    filterResults: array({
      errorCode: int16,
      errorMessage: nullable(text),
      matchingAcls: array({
        errorCode: int16,
        errorMessage: nullable(text),
        resourceType: int8,
        resourceName: string,
        patternType: field(int8, { default: 3 }),
        principal: string,
        host: string,
        operation: int8,
        permissionType: int8,
      }),
    }),
  },
)

export const DeleteAclsApi = defineApi(DeleteAclsRequest, DeleteAclsResponse, {
  listeners: ['broker', 'controller'],
  refuse: ({ filters }, errorCode, errorMessage) => ({
    filterResults: filters.map(() => ({ errorCode, errorMessage, matchingAcls: [] })),
  }),
})
