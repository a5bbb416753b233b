/**
 * The option `--wait`, with which long-running backup commands wait out an outage of the object
 * store.
 */
import { Option } from 'commander'
import { ReadRetries, WAIT_MS_DEFAULT } from '#storage/archive'
import { durationArgument, note } from '../../command-kit.ts'
import { oneLine } from '../../output.ts'

export function waitOption(): Option {
  return new Option(
    '--wait <duration>',
    'how long to wait for a store that is busy or does not answer',
  )
    .argParser(durationArgument)
    .default(WAIT_MS_DEFAULT, `${WAIT_MS_DEFAULT / 60_000}m`)
}

/** Undefined for a command without {@link waitOption}. */
export function readRetriesOf(waitMs: number | undefined): ReadRetries | undefined {
  if (waitMs === undefined) return undefined
  return new ReadRetries((message) => note(oneLine(message)), waitMs)
}
