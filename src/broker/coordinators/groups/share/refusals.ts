/**
 * Checks and error results that several share-group APIs use: share groups are turned off, the
 * group id is empty, or no share group has that id.
 */
import { SHARE_VERSION } from '#kafka/metadata'
import { errorCodes, errorMessage } from '#kafka/protocol'
import type { GroupConfig } from '../config.ts'
import { findGroup } from '../kind.ts'
import type { GroupStep } from '../kind.ts'

export interface ShareGroupRefusal {
  readonly errorCode: number
  readonly errorMessage: string | null
}

export function refusal(errorCode: number, message = errorMessage(errorCode)): ShareGroupRefusal {
  return { errorCode, errorMessage: message }
}

export function isRefusal(value: object): value is ShareGroupRefusal {
  return 'errorCode' in value && value.errorCode !== 0
}

export function checkFeature(config: GroupConfig): ShareGroupRefusal | null {
  if (config.featureLevel(SHARE_VERSION) >= 1) return null
  const why = `Share groups are turned off in this cluster. To turn them on, run: highwater feature upgrade ${SHARE_VERSION}=1`
  return refusal(errorCodes.UNSUPPORTED_VERSION, why)
}

/** What an admin request can get wrong whatever the group's state. */
export function checkAdminCall(config: GroupConfig, groupId: string): ShareGroupRefusal | null {
  return checkFeature(config) ?? (groupId === '' ? refusal(errorCodes.INVALID_GROUP_ID) : null)
}

/** For an id that has no share group. */
export function notFound(step: GroupStep, groupId: string): ShareGroupRefusal {
  const other = findGroup(step, groupId)
  const why = other === null ? 'not found' : `is not a share group, but a ${other.type} group`
  return refusal(errorCodes.GROUP_ID_NOT_FOUND, `Group ${groupId} ${why}.`)
}
