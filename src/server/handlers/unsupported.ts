/**
 * APIs of features that Highwater does not have. They are advertised and refused, as in Kafka with
 * the feature turned off, so that clients report the reason. librdkafka waits forever for a broker
 * that advertises ConsumerGroupHeartbeat.
 */
import {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
  errorCodes,
} from '../../protocol/index.ts'
import { defineHandler } from '../handler.ts'
import type { Handler } from '../handler.ts'

export const unsupported: readonly Handler[] = [
  defineHandler(ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, {
    handle: () => ({
      errorCode: errorCodes.UNSUPPORTED_VERSION,
      errorMessage:
        'Highwater does not support group.protocol=consumer: use group.protocol=classic',
      memberEpoch: 0,
      heartbeatIntervalMs: 0,
    }),
  }),
]
