/**
 * Checks for log dirs that are nested in each other. A broker of Apache Kafka does not start if a
 * log dir contains a folder that is not a partition, so nested directories would prevent a switch
 * back to Apache Kafka. Its controllers make no such check.
 */
import { partitionName } from '#foundation/base'
import type { Disk } from '#foundation/io'
import { METADATA_LOG, QUORUM_STATE_FILE } from '#broker/quorum'
import { liesIn } from './node-config.ts'
import type { NodeConfig } from './node-config.ts'
import { ConfigError } from './server-properties.ts'

/** Throws {@link ConfigError} for a new broker. Data that is stored in such directories opens. */
export function refuseNestedDirs(
  disk: Pick<Disk, 'exists'>,
  { isBroker, logDirs, metadataLogDir }: NodeConfig,
): void {
  const dirs = [...new Set([...logDirs, metadataLogDir])]
  for (const dir of isBroker ? dirs : []) {
    const outer = logDirs.find((other) => liesIn(dir, other))
    if (outer === undefined) continue
    if (dirs.some((it) => disk.exists(`${it}/${partitionName(METADATA_LOG)}/${QUORUM_STATE_FILE}`)))
      return
    const key = logDirs.includes(dir) ? 'log.dirs' : 'metadata.log.dir'
    throw new ConfigError(
      `Cannot set ${key}: found ${dir}, which lies in the log directory ${outer}, wanted a directory beside it`,
    )
  }
}
