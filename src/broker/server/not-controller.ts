import { errorCodes } from '#kafka/protocol'

/**
 * True if a controller's response has the error code NOT_CONTROLLER, at the top level or for any
 * nested topic or resource.
 */
export function hasNotControllerError(response: unknown): boolean {
  if (typeof response !== 'object' || response === null || Buffer.isBuffer(response)) return false
  if ('errorCode' in response && response.errorCode === errorCodes.NOT_CONTROLLER) return true
  return Object.values(response).some(hasNotControllerError)
}
