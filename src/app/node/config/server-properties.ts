/**
 * Parses a node's properties from a file's text and from the command line, and merges all sources.
 * Later sources win: the container image (`image.ts`), file, environment (`environment.ts`),
 * `--set`.
 */
import { plainSetting } from '#foundation/base'
import type { Threshold } from '#foundation/io'
import { brokerConfig, withoutListenerPrefix } from '#kafka/metadata'
import { parseProperties } from '#kafka/security'
import { ConfigError } from './config-error.ts'
import { withJoinSettings } from './join.ts'

export { ConfigError }

export type Environment = Readonly<Record<string, string | undefined>>

export type Login = readonly [user: string, password: string]

/** The SASL users in the variables of Bitnami's image. Brokers and controllers have at most one. */
export type BitnamiUsers = Readonly<Record<'clients' | 'brokers' | 'controllers', readonly Login[]>>

export interface PropertySource {
  readonly origin: 'image' | 'file' | 'environment' | 'command line'
  readonly properties: ReadonlyMap<string, string>
  /** For values from the environment: the variable that set each key. */
  readonly variables?: ReadonlyMap<string, string>
  /** The cluster id that a new node is formatted with. It is no configuration key. */
  readonly clusterId?: string | undefined
  /** Under `start --nodes`: the command that starts a killed node again, without the node's id. */
  readonly startAgain?: string | undefined
  /** Formats a new node of a cluster if no source has a {@link clusterId}. */
  readonly defaultClusterId?: string
  /** What `KAFKA_OPTS` sets with `-D`. These are no configuration keys either. */
  readonly javaProperties?: ReadonlyMap<string, string>
  readonly bitnamiUsers?: BitnamiUsers | undefined
  /** The levels to start with, by logger. */
  readonly logLevels?: ReadonlyMap<string, Threshold>
  /** Warnings about ignored input, one line each. */
  readonly warnings?: readonly string[]
}

/**
 * Reads the text of a `server.properties`, with the escapes and continuations of
 * java.util.Properties. Throws {@link ConfigError}.
 */
export function fromFile(text: string): PropertySource {
  try {
    return { origin: 'file', properties: parseProperties(text) }
  } catch (error) {
    throw new ConfigError(`Cannot read the configuration file: ${(error as Error).message}`)
  }
}

/**
 * @param settings texts of the form `key=value`. Throws {@link ConfigError} on any other.
 * @param data short for `log.dirs`
 */
export function fromCommandLine(settings: readonly string[], data?: string): PropertySource {
  const properties = new Map<string, string>()
  if (data !== undefined) properties.set('log.dirs', data.trim())
  for (const [index, setting] of settings.entries()) {
    const at = setting.indexOf('=')
    if (at <= 0) {
      // The text may be the second half of a password with a blank.
      const place =
        index === 0 ? 'the first --set' : `the --set after ${[...properties.keys()].at(-1)}`
      throw new ConfigError(`Cannot read ${place}: it must have the form key=value`)
    }
    const key = setting.slice(0, at).trim()
    properties.set(key, withoutUnit(key, setting.slice(at + 1).trim()))
  }
  return { origin: 'command line', properties }
}

/** Only the command line takes `7d` and `1GiB`: files and variables stay as Kafka reads them. */
function withoutUnit(key: string, text: string): string {
  // An unknown key gets a warning later, whatever its value is.
  if (brokerConfig(withoutListenerPrefix(key) ?? key) === undefined) return text
  // A further line may hold a secret. The check of the value refuses it without repeating that.
  if (/[\r\n]/.test(text)) return text
  try {
    return plainSetting(key, text)
  } catch (error) {
    if (!(error instanceof RangeError)) throw error
    throw new ConfigError(error.message)
  }
}

/** One map out of several sources; a later source wins. */
export function mergeProperties(sources: readonly PropertySource[]): Map<string, string> {
  const merged = new Map<string, string>()
  for (const { properties } of sources) {
    for (const [key, value] of properties) merged.set(key, value)
  }
  return merged
}

/** Key → variable, for the values of {@link mergeProperties} that come from the environment. */
export function variablesOf(sources: readonly PropertySource[]): Map<string, string> {
  const merged = new Map<string, string>()
  for (const { properties, variables } of sources) {
    for (const key of properties.keys()) {
      const variable = variables?.get(key)
      if (variable === undefined) merged.delete(key)
      else merged.set(key, variable)
    }
  }
  return merged
}

/** Apache Kafka's default for `listeners` (SocketServerConfigs). */
const ALL_INTERFACES = 'PLAINTEXT://:9092'

/**
 * Merges all sources. If `advertised.listeners` is set without `listeners`, the node listens on all
 * interfaces, so that clients can reach it. With a value from the environment it uses the
 * advertised ports, as Apache Kafka's image does (docker/resources/common-scripts/configure).
 * Otherwise it uses Kafka's default port. `cluster.join` adds the keys that it stands for.
 *
 * @throws ConfigError
 */
export function allProperties(sources: readonly PropertySource[]): Map<string, string> {
  return withJoinSettings(withListeners(sources))
}

function withListeners(sources: readonly PropertySource[]): Map<string, string> {
  const merged = mergeProperties(sources)
  const key = 'advertised.listeners'
  const advertised = merged.get(key)?.trim() ?? ''
  if (merged.has('listeners') || advertised === '') return merged
  const source = sources.findLast(({ properties }) => properties.has(key))
  const listeners = source?.origin === 'environment' ? withoutHosts(advertised) : ALL_INTERFACES
  return merged.set('listeners', listeners)
}

function withoutHosts(listeners: string): string {
  return listeners.replaceAll(/:\/\/[^,]*:/g, '://:')
}
