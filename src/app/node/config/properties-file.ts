/**
 * Reads a `server.properties` file. Apache Kafka reads it as Latin-1 (`Utils.loadProps`,
 * java.util.Properties), but most editors write UTF-8. So valid UTF-8 is read as UTF-8, other lines
 * as Latin-1, and ambiguous text is refused.
 */
import { decodeProperties } from '#foundation/base/text-files'
import { DiskError } from '#foundation/io'
import type { Disk } from '#foundation/io'
import { ConfigError, fromFile } from './server-properties.ts'
import type { PropertySource } from './server-properties.ts'

/** @param option what the user has named the file with. Throws ConfigError. */
export function readServerProperties(
  disk: Disk,
  path: string,
  option = '--config',
): PropertySource {
  let text: string
  try {
    text = decodeProperties(disk.readFile(path))
  } catch (error) {
    // The message of a DiskError would say all that again.
    const { message } = (error instanceof DiskError ? (error.cause ?? error) : error) as Error
    throw new ConfigError(`Cannot read ${option} ${path}: ${message}`)
  }
  const source = fromFile(text)
  if (source.properties.size === 0) {
    return { ...source, warnings: [`${option} ${path} has no settings: defaults are used instead`] }
  }
  for (const [key, value] of source.properties) {
    if (DIRECTORY_KEYS.has(key)) refuseDirectoriesOfApache(disk, path, key, value)
  }
  return source
}

const DIRECTORY_KEYS = new Set(['log.dir', 'log.dirs', 'metadata.log.dir'])

/**
 * Apache Kafka reads `log.dirs=/srv/données` in a UTF-8 file as `/srv/donnÃ©es`, and keeps its data
 * there. Refuses to start in a new, empty directory if that data exists.
 */
function refuseDirectoriesOfApache(disk: Disk, path: string, key: string, value: string): void {
  for (const dir of value.split(',').map((part) => part.trim())) {
    const dirOfApache = Buffer.from(dir).toString('latin1')
    if (dirOfApache === dir || disk.exists(dir) || !disk.exists(dirOfApache)) continue
    throw new ConfigError(
      `Cannot use ${key} of ${path}: ${dir} does not exist, but ${dirOfApache} does, as which Apache Kafka reads the same bytes; ` +
        `rename that directory to ${dir}`,
    )
  }
}
