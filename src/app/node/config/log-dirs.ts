/** Makes the paths of log dirs absolute, and reads and validates `cordoned.log.dirs`. */
import { posix, resolve } from 'node:path'
import { CORDONED_DIRS_SINCE, CORDONED_LOG_DIRS } from '#kafka/metadata'
import type { BrokerSettings, MetadataImage } from '#kafka/metadata'

/**
 * A path that begins with one slash stays so on Windows too. It may be a path of the simulated
 * disk, which knows neither drives nor backslashes; a real one leads to the same place either way.
 */
export function absolute(dir: string): string {
  return /^\/(?![/\\])/.test(dir) ? posix.resolve(dir) : resolve(dir)
}

// Reads `cordoned.log.dirs` (KIP-1066): entries of `log.dirs`, or `*` alone.

/**
 * The log dirs that take no new replicas now. An entry that names none is passed over: it may have
 * been stored while the key had no effect, or before a disk was taken out of `log.dirs`.
 */
export function cordonedDirs(
  { image, settings }: { readonly image: MetadataImage; readonly settings: BrokerSettings },
  logDirs: readonly string[],
): readonly string[] {
  if (image.features.metadataVersion < CORDONED_DIRS_SINCE) return []
  const entries = settings.get(CORDONED_LOG_DIRS)
  return meansAll(entries) ? logDirs : logDirs.filter((dir) => entries.map(absolute).includes(dir))
}

/** What is wrong with the value in these settings, or null. */
export function cordonProblem(settings: BrokerSettings, logDirs: readonly string[]): string | null {
  const entries = settings.get(CORDONED_LOG_DIRS)
  if (meansAll(entries)) return null
  const unknown = entries.find((entry) => !logDirs.includes(absolute(entry)))
  if (unknown === undefined) return null
  return `found '${unknown}', wanted * alone, or some of the log directories ${logDirs.join(', ')}`
}

function meansAll(entries: readonly string[]): boolean {
  return entries.length === 1 && entries[0] === '*'
}
