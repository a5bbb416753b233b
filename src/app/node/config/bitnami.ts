/**
 * Reads the variables of bitnami's image as that image does (`kafka-env.sh` and `libkafka.sh` in
 * bitnami/containers): `KAFKA_CFG_LOG_DIRS` is `log.dirs`. `KAFKA_…` variables override them, and
 * they are ignored if there is a configuration file.
 */
import type { Environment } from './server-properties.ts'

const PREFIX = 'KAFKA_CFG_'

const DEFAULT_LISTENERS = 'PLAINTEXT://:9092'

/** The image's volume, which holds the data directory. */
const VOLUME = '/bitnami/kafka'
const DATA_DIR = `${VOLUME}/data`
/** If this file exists, the node already has data in the default directory and keeps using it. */
const OWN_DATA = './data/meta.properties'

/** Older variables whose names do not follow from their keys. */
export const OLD_NAMES: ReadonlyMap<string, string> = new Map([
  ['KAFKA_LOGS_DIRS', 'log.dirs'],
  ['KAFKA_SEGMENT_BYTES', 'log.segment.bytes'],
  ['KAFKA_MAX_MESSAGE_BYTES', 'message.max.bytes'],
])

export interface BitnamiSettings {
  readonly properties: ReadonlyMap<string, string>
  /** Key → variable. */
  readonly variables: ReadonlyMap<string, string>
  /** The variables handled here, which must not also be read as `KAFKA_…` keys. */
  readonly names: ReadonlySet<string>
  readonly warnings: readonly string[]
}

/** The result is empty unless a `KAFKA_CFG_…` variable is set or plaintext is forbidden. */
export function readBitnami(
  environment: Environment,
  hasFile: boolean,
  exists: (path: string) => boolean,
): BitnamiSettings {
  const properties = new Map<string, string>()
  const variables = new Map<string, string>()
  const set = (key: string, name: string): void => {
    properties.set(key, environment[name] ?? '')
    variables.set(key, name)
  }
  const isSet = (name: string): boolean => environment[name] !== undefined
  if (/^(no|false|0)$/i.test(environment['ALLOW_PLAINTEXT_LISTENER'] ?? '')) {
    set('allow.plaintext.listener', 'ALLOW_PLAINTEXT_LISTENER')
  }
  const names = Object.keys(environment).filter((name) => name.startsWith(PREFIX) && isSet(name))
  if (names.length === 0 || hasFile) {
    const message = `Ignoring ${names.join(', ')}: there is a configuration file, beside which bitnami's image does not read them either`
    const warnings = names.length === 0 ? [] : [message]
    return { properties, variables, names: new Set(names), warnings }
  }
  for (const name of names) set(keyOfVariable(name), name)
  const old = [...OLD_NAMES].filter(([name]) => isSet(name))
  for (const [name, key] of old) set(key, name)
  if (!properties.has('listeners')) properties.set('listeners', DEFAULT_LISTENERS)
  // Set log.dir, so that log.dirs from any source overrides it.
  if (!properties.has('log.dir') && exists(VOLUME) && !exists(OWN_DATA)) {
    properties.set('log.dir', DATA_DIR)
  }
  const read = new Set([...names, ...old.map(([name]) => name)])
  return { properties, variables, names: read, warnings: [] }
}

/** Unlike in Apache Kafka's image, every `_` becomes a dot, except in two protocol names. */
function keyOfVariable(name: string): string {
  return name
    .slice(PREFIX.length)
    .toLowerCase()
    .replaceAll('_', '.')
    .replaceAll('sasl.ssl', 'sasl_ssl')
    .replaceAll('sasl.plaintext', 'sasl_plaintext')
}
