/**
 * Request and response schemas of DescribeAcls, which lists the ACLs that match a filter.
 *
 * - Version 1 is the oldest served. It has pattern types (KIP-290).
 * - Version 2 switches to the flexible encoding.
 * - Version 3 adds users as a resource type (KIP-373).
 */
import { array, field, int16, int32, int8, message, nullable, string, text } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const DescribeAclsRequest = message(
  { name: 'DescribeAclsRequest', key: 29, versions: [1, 3], flexibleSince: 2 },
  {
    resourceTypeFilter: int8,
    resourceNameFilter: nullable(string),
    patternTypeFilter: field(int8, { default: 3 }),
    principalFilter: nullable(string),
    hostFilter: nullable(string),
    operation: int8,
    permissionType: int8,
  },
)

export const DescribeAclsResponse = message(
  { name: 'DescribeAclsResponse', key: 29, versions: [1, 3], flexibleSince: 2 },
  {
    throttleTimeMs: field(int32),
    errorCode: int16,
    errorMessage: nullable(text),
    resources: array({
      resourceType: int8,
      resourceName: string,
      patternType: field(int8, { default: 3 }),
      acls: array({
        principal: string,
        host: string,
        operation: int8,
        permissionType: int8,
      }),
    }),
  },
)

export const DescribeAclsApi = defineApi(DescribeAclsRequest, DescribeAclsResponse, {
  listeners: ['broker', 'controller'],
  refuse: (_request, errorCode, errorMessage) => ({ errorCode, errorMessage, resources: [] }),
})
