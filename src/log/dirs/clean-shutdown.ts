/**
 * `.kafka_cleanshutdown`: the log dir was closed cleanly
 * (org.apache.kafka.storage.internals.log.CleanShutdownFileHandler). The stop counts as clean if
 * the file exists, whatever it contains.
 */
import type { AwaitedDisk } from '../../io/index.ts'
import { writeDurably } from '../../io/index.ts'
import { CLEAN_SHUTDOWN } from '../names.ts'

export interface CleanShutdown {
  readonly clean: boolean
  /** The epoch of the broker that stopped; null if the file has none. */
  readonly brokerEpoch: number | null
}

export function readCleanShutdown(disk: AwaitedDisk, dirPath: string): CleanShutdown {
  const path = `${dirPath}/${CLEAN_SHUTDOWN}`
  if (!disk.exists(path)) return { clean: false, brokerEpoch: null }
  const match = /"brokerEpoch"\s*:\s*(-?\d+)/.exec(disk.readFile(path).toString('utf8'))
  const brokerEpoch = match === null ? -1 : Number(match[1])
  const isEpoch = Number.isSafeInteger(brokerEpoch) && brokerEpoch >= 0
  return { clean: true, brokerEpoch: isEpoch ? brokerEpoch : null }
}

export async function removeCleanShutdown(disk: AwaitedDisk, dirPath: string): Promise<void> {
  await disk.removeLater(`${dirPath}/${CLEAN_SHUTDOWN}`)
  await disk.syncDirectory(dirPath)
}

export async function writeCleanShutdown(
  disk: AwaitedDisk,
  dirPath: string,
  brokerEpoch: number,
): Promise<void> {
  await writeDurably(disk, dirPath, CLEAN_SHUTDOWN, JSON.stringify({ version: 0, brokerEpoch }))
}
