/**
 * APIs of features that Highwater does not have. They are advertised and refused, as in Kafka with
 * the feature turned off, so that clients report the reason. librdkafka waits forever for a broker
 * that advertises ConsumerGroupHeartbeat.
 */
import { ConsumerGroupHeartbeatApi, errorCodes } from '../../protocol/index.ts'
import { defineHandler } from '../handler.ts'
import type { Handler } from '../handler.ts'
import { needs, readGroup } from '../rights.ts'

export const unsupported: readonly Handler[] = [
  defineHandler(ConsumerGroupHeartbeatApi, {
    rights: needs(readGroup),
    handle(_broker, request, { unsupported: log, session, apiVersion, clientId }) {
      const why = 'Highwater does not support group.protocol=consumer: use group.protocol=classic'
      log.note(session, { apiKey: ConsumerGroupHeartbeatApi.key, apiVersion, clientId }, why)
      return ConsumerGroupHeartbeatApi.refuse(request, errorCodes.UNSUPPORTED_VERSION, why)
    },
  }),
]
