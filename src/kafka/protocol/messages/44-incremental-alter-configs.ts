/**
 * Request and response schemas of IncrementalAlterConfigs, which sets, deletes, appends to and
 * subtracts from single configuration values (KIP-339).
 *
 * Version 1 switches to the flexible encoding.
 */
import {
  array,
  bool,
  field,
  int16,
  int32,
  int8,
  message,
  nullable,
  string,
  text,
} from '#kafka/codec'
import { defineApi } from '../api.ts'

export const IncrementalAlterConfigsRequest = message(
  { name: 'IncrementalAlterConfigsRequest', key: 44, versions: [0, 1], flexibleSince: 1 },
  {
    resources: array({
      resourceType: int8,
      resourceName: string,
      configs: array({
        name: string,
        /** 0: set, 1: delete, 2: append, 3: subtract. */
        configOperation: int8,
        value: nullable(string),
      }),
    }),
    validateOnly: bool,
  },
)

export const IncrementalAlterConfigsResponse = message(
  { name: 'IncrementalAlterConfigsResponse', key: 44, versions: [0, 1], flexibleSince: 1 },
  {
    throttleTimeMs: field(int32),
    responses: array({
      errorCode: int16,
      errorMessage: nullable(text),
      resourceType: int8,
      resourceName: string,
    }),
  },
)

export const IncrementalAlterConfigsApi = defineApi(
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
  {
    listeners: ['broker', 'controller'],
    refuse: ({ resources }, errorCode, errorMessage) => ({
      responses: resources.map(({ resourceType, resourceName }) => ({
        errorCode,
        errorMessage,
        resourceType,
        resourceName,
      })),
    }),
  },
)
