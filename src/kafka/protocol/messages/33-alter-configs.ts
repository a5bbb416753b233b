/**
 * Request and response schemas of AlterConfigs, which replaces the whole dynamic configuration of
 * resources. IncrementalAlterConfigs is its successor.
 *
 * Version 2 switches to the flexible encoding.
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

export const AlterConfigsRequest = message(
  { name: 'AlterConfigsRequest', key: 33, versions: [0, 2], flexibleSince: 2 },
  {
    resources: array({
      resourceType: int8,
      resourceName: string,
      configs: array({ name: string, value: nullable(string) }),
    }),
    validateOnly: bool,
  },
)

export const AlterConfigsResponse = message(
  { name: 'AlterConfigsResponse', key: 33, versions: [0, 2], flexibleSince: 2 },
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

export const AlterConfigsApi = defineApi(AlterConfigsRequest, AlterConfigsResponse, {
  listeners: ['broker', 'controller'],
  refuse: ({ resources }, errorCode, errorMessage) => ({
    responses: resources.map(({ resourceType, resourceName }) => ({
      errorCode,
      errorMessage,
      resourceType,
      resourceName,
    })),
  }),
})
