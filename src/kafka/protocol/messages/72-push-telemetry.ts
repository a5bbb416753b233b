/**
 * Request and response schemas of PushTelemetry, which sends a client's metrics to a broker, in the
 * OTLP format (KIP-714).
 */
import { bool, bytes, field, int16, int32, int8, message, uuid } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const PushTelemetryRequest = message(
  { name: 'PushTelemetryRequest', key: 72, versions: [0, 0], flexibleSince: 0 },
  {
    clientInstanceId: uuid,
    subscriptionId: int32,
    terminating: bool,
    compressionType: int8,
    metrics: bytes,
  },
)

export const PushTelemetryResponse = message(
  { name: 'PushTelemetryResponse', key: 72, versions: [0, 0], flexibleSince: 0 },
  {
    throttleTimeMs: field(int32),
    errorCode: int16,
  },
)

export const PushTelemetryApi = defineApi(PushTelemetryRequest, PushTelemetryResponse, {
  refuse: (_request, errorCode) => ({ errorCode }),
})
