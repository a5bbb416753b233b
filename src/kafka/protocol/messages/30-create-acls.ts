/**
 * Request and response schemas of CreateAcls, which adds ACLs.
 *
 * - Version 1 is the oldest served. It has pattern types (KIP-290).
 * - Version 2 switches to the flexible encoding.
 * - Version 3 adds users as a resource type (KIP-373).
 */
import { array, field, int16, int32, int8, message, nullable, string, text } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const CreateAclsRequest = message(
  { name: 'CreateAclsRequest', key: 30, versions: [1, 3], flexibleSince: 2 },
  {
    creations: array({
      resourceType: int8,
      resourceName: string,
      resourcePatternType: field(int8, { default: 3 }),
      principal: string,
      host: string,
      operation: int8,
      permissionType: int8,
    }),
  },
)

export const CreateAclsResponse = message(
  { name: 'CreateAclsResponse', key: 30, versions: [1, 3], flexibleSince: 2 },
  {
    throttleTimeMs: field(int32),
    results: array({ errorCode: int16, errorMessage: nullable(text) }),
  },
)

export const CreateAclsApi = defineApi(CreateAclsRequest, CreateAclsResponse, {
  listeners: ['broker', 'controller'],
  refuse: ({ creations }, errorCode, errorMessage) => ({
    results: creations.map(() => ({ errorCode, errorMessage })),
  }),
})
