/**
 * Tells whether all of a broker's log dirs are cordoned, and validates changes of
 * `cordoned.log.dirs` at the controller. A cordoned log dir takes no new replicas (KIP-1066).
 */
import { CORDONED_DIRS_SINCE, CORDONED_LOG_DIRS, metadataVersionName } from '#kafka/metadata'
import type { BrokerImage, MetadataImage } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import { itemsOf } from '../cluster/config-edits.ts'
import type { ConfigChanges } from '../cluster/config-edits.ts'
import type { ApiError } from '../decision.ts'

/** True if all of the broker's working log dirs are cordoned. */
export function isCordoned({ directories, cordonedDirectories }: BrokerImage): boolean {
  return directories.length > 0 && directories.every((id) => cordonedDirectories?.includes(id))
}

/**
 * Why a broker's `cordoned.log.dirs` cannot change in this way, or null. It can always be removed.
 *
 * @param isDirectToController no broker has checked the paths, so the change may only take entries away
 */
export function cordonChangeError(
  { features }: MetadataImage,
  current: ReadonlyMap<string, string>,
  changes: ConfigChanges,
  isDirectToController: boolean,
): ApiError | null {
  const value = changes.get(CORDONED_LOG_DIRS) ?? null
  const stored = current.get(CORDONED_LOG_DIRS) ?? null
  // AlterConfigs repeats the stored value beside the one that it changes.
  if (value === null || (value === stored && changes.size > 1)) return null
  if (features.metadataVersion < CORDONED_DIRS_SINCE) {
    const [needed, found] = [CORDONED_DIRS_SINCE, features.metadataVersion].map(metadataVersionName)
    return refusal(`it needs metadata.version ${needed}, and the cluster has ${found}`)
  }
  const present = itemsOf(stored)
  if (!isDirectToController || itemsOf(value).every((entry) => present.includes(entry))) return null
  return refusal(
    'a controller can only take entries away. Ask the broker, which knows its log directories',
  )
}

function refusal(why: string): ApiError {
  return { code: errorCodes.INVALID_CONFIG, message: `Cannot set ${CORDONED_LOG_DIRS}: ${why}` }
}
