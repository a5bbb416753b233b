/** Tells the user of `consume` which partitions an outage keeps it from reading in full. */
import { partitionName, someOf } from '#foundation/base'
import type { Gaps } from '#client/consumer'
import { failPartly, note } from '../../command-kit.ts'

/**
 * Makes the command fail after it has printed the rest, if its output may lack records. A reader
 * without an end waits at an unconfirmed end, so it misses nothing there.
 */
export function noteGaps({ unreadable, unconfirmed }: Gaps, stopsAtEnd: boolean): void {
  for (const [reason, logs] of Map.groupBy(unreadable, ({ error }) => error.message))
    note(`leaving out ${someOf(logs.map((it) => partitionName(it)))}. ${reason}`)
  if (unconfirmed.length > 0) {
    note(
      `newer records may exist in ${someOf(unconfirmed.map((it) => partitionName(it)))}: the leader cannot confirm the end without the controller and its followers. Reading the committed records that it has`,
    )
  }
  if (unreadable.length > 0 || (stopsAtEnd && unconfirmed.length > 0)) failPartly()
}
