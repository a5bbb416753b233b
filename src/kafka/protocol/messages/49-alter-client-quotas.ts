/**
 * Request and response schemas of AlterClientQuotas, which sets and removes client quotas
 * (KIP-546).
 *
 * Version 1 switches to the flexible encoding.
 */
import {
  array,
  bool,
  field,
  float64,
  int16,
  int32,
  message,
  nullable,
  string,
  text,
} from '#kafka/codec'
import { defineApi } from '../api.ts'

export const AlterClientQuotasRequest = message(
  { name: 'AlterClientQuotasRequest', key: 49, versions: [0, 1], flexibleSince: 1 },
  {
    entries: array({
      entity: array({ entityType: string, entityName: nullable(string) }),
      ops: array({ key: string, value: float64, remove: bool }),
    }),
    validateOnly: bool,
  },
)

export const AlterClientQuotasResponse = message(
  { name: 'AlterClientQuotasResponse', key: 49, versions: [0, 1], flexibleSince: 1 },
  {
    throttleTimeMs: field(int32),
    entries: array({
      errorCode: int16,
      errorMessage: nullable(text),
      entity: array({ entityType: string, entityName: nullable(string) }),
    }),
  },
)

export const AlterClientQuotasApi = defineApi(AlterClientQuotasRequest, AlterClientQuotasResponse, {
  listeners: ['broker', 'controller'],
  refuse: ({ entries }, errorCode, errorMessage) => ({
    entries: entries.map(({ entity }) => ({ entity, errorCode, errorMessage })),
  }),
})
