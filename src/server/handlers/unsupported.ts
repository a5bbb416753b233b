/**
 * APIs of features that Highwater does not have. They are advertised and refused, as in Kafka with
 * the feature turned off, so that the client and the node's log both tell the reason.
 */
import { errorCodes, StreamsGroupHeartbeatApi } from '../../protocol/index.ts'
import { defineHandler } from '../handler.ts'
import type { Handler } from '../handler.ts'
import { needs, readGroup } from '../rights.ts'

export const unsupported: readonly Handler[] = [
  defineHandler(StreamsGroupHeartbeatApi, {
    rights: needs(readGroup),
    handle(_broker, request, { unsupported: log, session, apiVersion, clientId }) {
      const why = 'Highwater does not support group.protocol=streams: use group.protocol=classic'
      log.note(session, { apiKey: StreamsGroupHeartbeatApi.key, apiVersion, clientId }, why)
      return StreamsGroupHeartbeatApi.refuse(request, errorCodes.UNSUPPORTED_VERSION, why)
    },
  }),
]
