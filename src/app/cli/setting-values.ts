/** Parses and formats the values of settings with units, for the commands. */
import { errorCodes } from '#kafka/protocol'
import { KafkaError } from '#client'
import { plainSetting, readableSetting } from '#client/admin'

/**
 * Turns `7d` or `1GiB` into Kafka's number. A bad value fails in the way of one that the cluster refuses.
 *
 * @param action worded to follow "Cannot"
 */
export function valueToSend(key: string, text: string, action: string): string {
  try {
    return plainSetting(key, text)
  } catch (error) {
    if (!(error instanceof RangeError)) throw error
    throw new KafkaError(errorCodes.INVALID_CONFIG, action, error.message)
  }
}

/** `604800000 (7d)` on a terminal. A pipe or a file gets the bare value, which scripts compare. */
export function valueToShow(key: string, value: string | null): string | null {
  const readable = process.stdout.isTTY ? readableSetting(key, value) : null
  return readable === null ? value : `${value} (${readable})`
}
