import { errorCodes } from '../protocol/index.ts'

/**
 * Whether a controller's response says NOT_CONTROLLER, for the whole request or for one of its
 * topics or resources.
 */
export function hasNotControllerError(response: unknown): boolean {
  if (typeof response !== 'object' || response === null || Buffer.isBuffer(response)) return false
  if ('errorCode' in response && response.errorCode === errorCodes.NOT_CONTROLLER) return true
  return Object.values(response).some(hasNotControllerError)
}
