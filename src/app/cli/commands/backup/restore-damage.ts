/**
 * Defines the option `backup restore --skip-damaged`, and prints the progress of the search for
 * damage and the missing offsets. Both a cluster restore and a topic restore use it.
 */
import { Option } from 'commander'
import { formatSize, partitionName } from '#foundation/base'
import type { OnProgress } from '#storage/archive'
import type { MissingRange } from '#operations/backup'
import { note, printText } from '../../command-kit.ts'
import { oneLine } from '../../output.ts'
import { StatusLine } from '../../progress.ts'

export interface SkipOptions {
  readonly skipDamaged?: true | readonly string[]
}

export const OFFER_TO_SKIP =
  '--skip-damaged restores the rest, and names the offsets that are missing'
/** With more, a command line gets unwieldy, and the other nodes search for themselves. */
const NAMED_PACKS_MAX = 50

export function skipOption(): Option {
  return new Option(
    '--skip-damaged [packs]',
    'leave out the records that are damaged or missing in the backup, and name them (default: search all packs first)',
  ).argParser((text) => text.split(','))
}

/** The words with which another node leaves out the same. */
export function skipArguments(damagedPacks: readonly string[]): string[] {
  if (damagedPacks.length === 0) return []
  return ['--skip-damaged', ...(damagedPacks.length > NAMED_PACKS_MAX ? [] : [damagedPacks.join()])]
}

export function showSearch(): OnProgress {
  let line: StatusLine | undefined
  return (doneBytes, totalBytes) => {
    if (line === undefined) note(`Searching ${formatSize(totalBytes)} of the backup for damage`)
    line ??= new StatusLine()
    if (doneBytes < totalBytes) line.show(() => formatSize(doneBytes))
    else line.clear()
  }
}

export function printMissing(missing: readonly MissingRange[]): void {
  if (missing.length > 0) printText('These records are missing, because the backup is damaged:')
  for (const { topic, partition, offset, offsetEnd, abortedTransactions } of missing) {
    printText(
      `  ${oneLine(partitionName(topic, partition))}: offsets ${offset} to ${offsetEnd - 1}`,
    )
    for (const { producerId, offset: first } of abortedTransactions) {
      printText(
        `    The transaction of producer ${producerId} from offset ${first} is aborted there`,
      )
    }
  }
}
