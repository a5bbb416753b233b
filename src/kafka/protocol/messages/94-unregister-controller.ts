/**
 * Request and response schemas of UnregisterController, which removes the registration of a
 * controller that will not come back.
 */
import { field, int16, int32, message, nullable, text } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const UnregisterControllerRequest = message(
  { name: 'UnregisterControllerRequest', key: 94, versions: [0, 0], flexibleSince: 0 },
  {
    controllerId: int32,
  },
)

export const UnregisterControllerResponse = message(
  { name: 'UnregisterControllerResponse', key: 94, versions: [0, 0], flexibleSince: 0 },
  {
    throttleTimeMs: field(int32),
    errorCode: int16,
    errorMessage: nullable(text),
  },
)

export const UnregisterControllerApi = defineApi(
  UnregisterControllerRequest,
  UnregisterControllerResponse,
  {
    listeners: ['broker', 'controller'],
    refuse: (_request, errorCode, errorMessage) => ({ errorCode, errorMessage }),
  },
)
