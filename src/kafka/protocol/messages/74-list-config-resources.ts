/**
 * Request and response schemas of ListConfigResources, which lists the names of the resources that
 * have dynamic configuration.
 *
 * - Version 0 lists only resources for client metrics (KIP-714).
 * - Version 1 lists resources of any type (KIP-1142).
 */
import { array, field, int16, int32, int8, message, string } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const ListConfigResourcesRequest = message(
  { name: 'ListConfigResourcesRequest', key: 74, versions: [0, 1], flexibleSince: 0 },
  {
    resourceTypes: field(array(int8), { since: 1 }),
  },
)

export const ListConfigResourcesResponse = message(
  { name: 'ListConfigResourcesResponse', key: 74, versions: [0, 1], flexibleSince: 0 },
  {
    throttleTimeMs: field(int32),
    errorCode: int16,
    configResources: array({
      resourceName: string,
      resourceType: field(int8, { since: 1, default: 16 }),
    }),
  },
)

export const ListConfigResourcesApi = defineApi(
  ListConfigResourcesRequest,
  ListConfigResourcesResponse,
  {
    refuse: (_request, errorCode) => ({ errorCode, configResources: [] }),
  },
)
