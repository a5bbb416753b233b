/**
 * Request and response schemas of ApiVersions, which lists the APIs and versions that a broker
 * serves, and its features. It is the first request on a connection, even before authentication.
 *
 * - Version 3 switches to the flexible encoding, except for the response header. It adds the
 *   client's software name and version (KIP-511), and features (KIP-584).
 * - Version 4 also lists supported features whose range begins at 0, which earlier versions omit
 *   (KAFKA-17011).
 * - Version 5 adds the cluster and node that the client means to reach. Any other node returns
 *   REBOOTSTRAP_REQUIRED (KIP-1242).
 *
 * A broker answers an unknown version in version 0, with UNSUPPORTED_VERSION and its range of
 * versions for this API.
 */
import { array, bool, field, int16, int32, int64, message, nullable, string } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const ApiVersionsRequest = message(
  { name: 'ApiVersionsRequest', key: 18, versions: [0, 5], flexibleSince: 3 },
  {
    clientSoftwareName: field(string, { since: 3 }),
    clientSoftwareVersion: field(string, { since: 3 }),
    clusterId: field(nullable(string), { since: 5, default: null }),
    nodeId: field(int32, { since: 5, default: -1 }),
  },
)

export const ApiVersionsResponse = message(
  { name: 'ApiVersionsResponse', key: 18, versions: [0, 5], flexibleSince: 3 },
  {
    errorCode: int16,
    apiKeys: array({ apiKey: int16, minVersion: int16, maxVersion: int16 }),
    throttleTimeMs: field(int32, { since: 1 }),
    supportedFeatures: field(array({ name: string, minVersion: int16, maxVersion: int16 }), {
      since: 3,
      tag: 0,
    }),
    finalizedFeaturesEpoch: field(int64, { since: 3, tag: 1, default: -1 }),
    finalizedFeatures: field(
      array({ name: string, maxVersionLevel: int16, minVersionLevel: int16 }),
      { since: 3, tag: 2 },
    ),
    zkMigrationReady: field(bool, { since: 3, tag: 3 }),
  },
)

export const ApiVersionsApi = defineApi(ApiVersionsRequest, ApiVersionsResponse, {
  listeners: ['broker', 'controller'],
  refuse: (_request, errorCode) => ({ errorCode, apiKeys: [] }),
})
