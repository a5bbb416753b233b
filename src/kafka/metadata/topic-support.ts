/**
 * Finds topics that Highwater cannot serve without losing or exposing records. Highwater's
 * controller never creates such a topic, but Apache Kafka's controller may, and an existing log dir
 * may contain one.
 */
import { topicConfig } from './configs/topic/topic-configs.ts'
import { parseConfig } from './configs/value.ts'

/** The values that are set on a topic. */
type Values = ReadonlyMap<string, string>

/**
 * A release can add topic keys without a new feature level, and only a key's name tells what it is
 * about. These words say where records are kept, for how long, and who may read them.
 */
const ABOUT_DATA_OR_ACCESS =
  /(^|\.)(remote|tier(ed)?|diskless|storage|retention|cleanup|compaction|insync|encrypt\w*|acls?|access)(\.|$)/

/** Whether older records of the topic may be only in remote storage (KIP-405). */
export function isTiered(values: Values): boolean {
  return values.get('remote.storage.enable')?.trim().toLowerCase() === 'true'
}

/**
 * Says which setting affects the topic's data or access and has a key or value that Highwater does
 * not know. Null if there is none. It leaves out the value, which may be a secret.
 */
export function unknownTopicSetting(values: Values): string | null {
  for (const [key, text] of values) {
    if (!ABOUT_DATA_OR_ACCESS.test(key)) continue
    const definition = topicConfig(key)
    // An unknown key that is switched off asks for nothing.
    const isHarmless = definition ? parseConfig(key, definition, text).ok : /^(false)?$/i.test(text)
    if (isHarmless) continue
    const what = definition ? `the value of its setting ${key}` : `its setting ${key}`
    return `this version of Highwater does not know ${what}, which may decide what records are kept or who reads them. Remove it with the software that set it`
  }
  return null
}

/** Why a broker must not open or create the topic's logs, and the way out. Null if it may. */
export function unsupportedTopicReason(values: Values): string | null {
  if (!isTiered(values)) return unknownTopicSetting(values)
  // The log would start at its first local segment. Apache Kafka would take that start from the
  // checkpoint, and delete the remote segments below it.
  return 'it has remote.storage.enable=true, and Highwater has no tiered storage. Its files stay as they are. Keep its replicas on Apache Kafka'
}
