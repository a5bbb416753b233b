/**
 * APIs of features that Highwater does not have. They are advertised and refused, as in Kafka with
 * the feature turned off, so that clients report the reason. librdkafka waits forever for a broker
 * that advertises ConsumerGroupHeartbeat.
 */
import {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
  CreateAclsRequest,
  CreateAclsResponse,
  DeleteAclsRequest,
  DeleteAclsResponse,
  DescribeAclsRequest,
  DescribeAclsResponse,
  errorCodes,
} from '../../protocol/index.ts'
import { defineHandler } from '../handler.ts'
import type { Handler } from '../handler.ts'

const NO_AUTHORIZER = {
  errorCode: errorCodes.SECURITY_DISABLED,
  errorMessage: 'Highwater has no authorizer',
}

export const unsupported: readonly Handler[] = [
  defineHandler(DescribeAclsRequest, DescribeAclsResponse, {
    handle: () => ({ ...NO_AUTHORIZER, resources: [] }),
  }),
  defineHandler(CreateAclsRequest, CreateAclsResponse, {
    handle: (_broker, { creations }) => ({ results: creations.map(() => NO_AUTHORIZER) }),
  }),
  defineHandler(DeleteAclsRequest, DeleteAclsResponse, {
    handle(_broker, { filters }) {
      const refusal = { ...NO_AUTHORIZER, matchingAcls: [] }
      return { filterResults: filters.map(() => refusal) }
    },
  }),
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
