/**
 * APIs of features that Highwater does not have. They are advertised but return an error, as in
 * Kafka with the feature turned off, so that both the client's error and the node's log state the
 * reason.
 */
import { errorCodes, StreamsGroupHeartbeatApi } from '../../protocol/index.ts'
import { defineHandler } from '../handler.ts'
import type { Handler } from '../handler.ts'
import { requireAcl, authorizeGroupRead } from '../authorization.ts'

export const unsupportedApiHandlers: readonly Handler[] = [
  defineHandler(StreamsGroupHeartbeatApi, {
    authorize: requireAcl(authorizeGroupRead),
    handle(_broker, request, { unsupportedRequestLog: log, session, apiVersion, clientId }) {
      const message =
        'Highwater does not support group.protocol=streams: use group.protocol=classic'
      log.warn(session, { apiKey: StreamsGroupHeartbeatApi.key, apiVersion, clientId }, message)
      return StreamsGroupHeartbeatApi.refuse(request, errorCodes.UNSUPPORTED_VERSION, message)
    },
  }),
]
