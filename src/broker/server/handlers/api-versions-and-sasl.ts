/**
 * Handlers for ApiVersions, and for SASL requests that arrive outside authentication, which get
 * ILLEGAL_SASL_STATE.
 */
import { KRAFT_VERSION, supportedFeatures } from '#kafka/metadata'
import { ApiVersionsApi, errorCodes, SaslAuthenticateApi, SaslHandshakeApi } from '#kafka/protocol'
import { HIGHWATER_SOFTWARE_NAME, highwaterApis } from '#kafka/protocol/extensions'
import { allowEveryone } from '../authorization.ts'
import { defineHandler } from '../handler.ts'
import type { Handler } from '../handler.ts'
import type { NodeServices } from '../services.ts'

/** The valid form of a client software name or version (KIP-511). */
const VALID_SOFTWARE_STRING = /^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$/

/**
 * ApiVersions: returns the APIs that have a handler on this listener, and the features of the
 * cluster (KIP-35, KIP-511, KIP-584). From version 5 on, a client can send the cluster id and node
 * id that it expects (KIP-1242).
 */
export const apiVersions = defineHandler(ApiVersionsApi, {
  authorize: allowEveryone,
  handle(services: NodeServices, request, { apiVersion }) {
    const { clientSoftwareName, clientSoftwareVersion, clusterId, nodeId } = request
    if (
      apiVersion >= 3 &&
      !(
        VALID_SOFTWARE_STRING.test(clientSoftwareName) &&
        VALID_SOFTWARE_STRING.test(clientSoftwareVersion)
      )
    ) {
      return ApiVersionsApi.refuse(request, errorCodes.INVALID_REQUEST)
    }
    const isMisrouted =
      (clusterId !== null && clusterId !== services.clusterId) ||
      (nodeId !== -1 && nodeId !== services.nodeId)
    if (isMisrouted) return ApiVersionsApi.refuse(request, errorCodes.REBOOTSTRAP_REQUIRED)
    const { features, provenance } = services.image()
    const levels = new Map(features.levels)
    const { kraftVersion } = services.quorum
    if (kraftVersion > 0) levels.set(KRAFT_VERSION, kraftVersion)
    // Some clients infer the broker's release from this list, so only Highwater's own clients are
    // shown its private API keys.
    const isHighwaterClient = clientSoftwareName === HIGHWATER_SOFTWARE_NAME
    const advertisedApis = services.servedApis.filter(
      ({ api }) => isHighwaterClient || !highwaterApis.has(api.key),
    )
    return {
      errorCode: 0,
      apiKeys: advertisedApis.map(({ api }) => ({
        apiKey: api.key,
        minVersion: api.advertised[0],
        maxVersion: api.advertised[1],
      })),
      // Clients before version 4 cannot read a range that starts at 0 (KAFKA-17011). A range that
      // ends at 0 means that the feature is unsupported.
      supportedFeatures: [...supportedFeatures]
        .filter(([, range]) => range.max > 0 && (apiVersion >= 4 || range.min > 0))
        .map(([name, range]) => ({ name, minVersion: range.min, maxVersion: range.max })),
      finalizedFeaturesEpoch: provenance.offsetLast,
      finalizedFeatures: [...levels].map(([name, level]) => ({
        name,
        maxVersionLevel: level,
        minVersionLevel: level,
      })),
    }
  },
})

/**
 * Rejects SASL requests with ILLEGAL_SASL_STATE. Authentication itself runs in
 * `sasl/authenticator.ts`, in front of the dispatcher. A request gets here only if the listener has
 * no SASL, if no authentication is in progress, or if re-authentication is not allowed now.
 */
export const unexpectedSaslHandlers: readonly Handler<NodeServices>[] = [
  defineHandler(SaslHandshakeApi, {
    authorize: allowEveryone,
    handle: (_services: NodeServices, request) =>
      SaslHandshakeApi.refuse(request, errorCodes.ILLEGAL_SASL_STATE),
  }),
  defineHandler(SaslAuthenticateApi, {
    authorize: allowEveryone,
    handle: (_services: NodeServices, request) =>
      SaslAuthenticateApi.refuse(
        request,
        errorCodes.ILLEGAL_SASL_STATE,
        'No SASL login is in progress on this connection',
      ),
  }),
]
