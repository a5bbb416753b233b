/** Resolves a node's effective configuration from its dynamic values, static values and defaults. */
import { brokerConfigs } from './broker/broker-configs.ts'
import type { BrokerConfigName, BrokerConfigValue } from './broker/broker-configs.ts'
import { listenerPrefix } from './broker/listener-keys.ts'
import type { ConfigDefinition } from './definition.ts'
import { formatConfig, parseConfig } from './value.ts'

/** Where a value comes from: Kafka's numbers in DescribeConfigs. */
export const configSources = {
  TOPIC_CONFIG: 1,
  DYNAMIC_BROKER_CONFIG: 2,
  DYNAMIC_DEFAULT_BROKER_CONFIG: 3,
  STATIC_BROKER_CONFIG: 4,
  DEFAULT_CONFIG: 5,
  DYNAMIC_BROKER_LOGGER_CONFIG: 6,
  GROUP_CONFIG: 8,
} as const

export type ConfigSource = (typeof configSources)[keyof typeof configSources]

/** A key's value at one configuration level. */
export interface SourcedValue {
  readonly key: BrokerConfigName
  readonly text: string
  readonly source: ConfigSource
}

type Properties = ReadonlyMap<string, string>

/** The text of a key, without defaults; undefined if it is not set. */
export type KeyLookup = (key: string) => string | undefined

type Defaults = Readonly<Partial<Record<BrokerConfigName, number>>>

const NOTHING: Properties = new Map()

/**
 * A node's configuration. In order of precedence: dynamic values for this broker, dynamic defaults
 * for all brokers, the configuration file, built-in defaults. Immutable: {@link withDynamic}
 * returns a copy.
 */
export class BrokerSettings {
  readonly #levels: ReadonlyArray<readonly [ConfigSource, Properties]>
  readonly #fixed: Properties
  readonly #values = new Map<string, unknown>()
  #defaults: Defaults = {}

  /**
   * @param fixed the node's own configuration, checked by `checkBrokerConfigs`
   * @param dynamic set through the cluster for this broker
   * @param dynamicDefault set through the cluster for all brokers
   */
  constructor(fixed: Properties, dynamic: Properties = NOTHING, dynamicDefault = NOTHING) {
    this.#fixed = fixed
    this.#levels = [
      [configSources.DYNAMIC_BROKER_CONFIG, dynamic],
      [configSources.DYNAMIC_DEFAULT_BROKER_CONFIG, dynamicDefault],
      [configSources.STATIC_BROKER_CONFIG, fixed],
    ]
  }

  /** A copy with new dynamic values. */
  withDynamic(dynamic: Properties, dynamicDefault: Properties): BrokerSettings {
    return new BrokerSettings(this.#fixed, dynamic, dynamicDefault)
  }

  /** A copy with changes to this broker's dynamic values. Null removes a key. */
  withChanges(changes: ReadonlyMap<string, string | null>): BrokerSettings {
    const [dynamic, dynamicDefault] = this.#levels.map(([, properties]) => new Map(properties))
    for (const [key, value] of changes) {
      if (value === null) dynamic?.delete(key)
      else dynamic?.set(key, value)
    }
    return new BrokerSettings(this.#fixed, dynamic, dynamicDefault)
  }

  /** A copy with another static value. */
  withStatic(key: BrokerConfigName, value: string): BrokerSettings {
    const [dynamic, dynamicDefault] = this.#levels.map(([, properties]) => properties)
    return new BrokerSettings(new Map(this.#fixed).set(key, value), dynamic, dynamicDefault)
  }

  /** A copy with other built-in defaults. Copies of that copy have the declared ones again. */
  withDefaults(defaults: Defaults): BrokerSettings {
    const [dynamic, dynamicDefault] = this.#levels.map(([, properties]) => properties)
    const copy = new BrokerSettings(this.#fixed, dynamic, dynamicDefault)
    copy.#defaults = defaults
    return copy
  }

  /** A copy of the static configuration with both `node.id` and `broker.id` set. */
  withNodeId(nodeId: number): BrokerSettings {
    const id = String(nodeId)
    return new BrokerSettings(new Map(this.#fixed).set('node.id', id).set('broker.id', id))
  }

  /** The value of a key, typed by its declaration; null where it has neither value nor default. */
  get<K extends BrokerConfigName>(key: K): BrokerConfigValue<K> {
    return this.#cached(key, [key]) as BrokerConfigValue<K>
  }

  /**
   * As {@link get}, but `listener.name.<name>.<key>` comes first. Listener names are in capitals.
   */
  getForListener<K extends BrokerConfigName>(listenerName: string, key: K): BrokerConfigValue<K> {
    const own = listenerPrefix(listenerName) + key
    return this.#cached(key, [own, key]) as BrokerConfigValue<K>
  }

  /** Tries `listener.name.<name>.<mechanism>.<key>`, then `listener.name.<name>.<key>`, then `<key>`. */
  lookup(listenerName: string, mechanism?: string): KeyLookup {
    const own = listenerPrefix(listenerName)
    const prefixes = [...(mechanism ? [`${own}${mechanism.toLowerCase()}.`] : []), own, '']
    return (key) => prefixes.flatMap((prefix) => this.textsOf(prefix + key))[0]?.text
  }

  /** The texts that are set under exactly this name, in order of precedence. */
  textsOf(name: string): Omit<SourcedValue, 'key'>[] {
    return this.#levels.flatMap(([source, properties]) => {
      const text = properties.get(name)
      return text === undefined ? [] : { text, source }
    })
  }

  /** Every name that is set at any level. */
  names(): Set<string> {
    return new Set(this.#levels.flatMap(([, properties]) => [...properties.keys()]))
  }

  /** True if the key is set with this listener's prefix. */
  isSetForListener(listenerName: string, key: BrokerConfigName): boolean {
    return this.textsOf(listenerPrefix(listenerName) + key).length > 0
  }

  /** True if the key is set explicitly at any level. */
  isSet(key: BrokerConfigName): boolean {
    return this.#levels.some(([, properties]) => properties.has(key))
  }

  /** All valid values of these keys, ordered by level and then by key. Defaults come last. */
  candidates(keys: readonly BrokerConfigName[]): SourcedValue[] {
    const found: SourcedValue[] = []
    for (const [source, properties] of this.#levels) {
      for (const key of keys) {
        const text = properties.get(key)
        if (text !== undefined && parseConfig(key, definitionOf(key), text).ok) {
          found.push({ key, text, source })
        }
      }
    }
    for (const key of keys) {
      const text = formatConfig(definitionOf(key), this.#defaultOf(key))
      if (text !== null) found.push({ key, text, source: configSources.DEFAULT_CONFIG })
    }
    return found
  }

  #cached(key: BrokerConfigName, names: readonly string[]): unknown {
    const cacheKey = names[0] as string
    if (this.#values.has(cacheKey)) return this.#values.get(cacheKey)
    const value = this.#find(key, names)
    this.#values.set(cacheKey, value)
    return value
  }

  #find(key: BrokerConfigName, names: readonly string[]): unknown {
    const definition = definitionOf(key)
    for (const name of names) {
      for (const [, properties] of this.#levels) {
        const text = properties.get(name)
        if (text === undefined) continue
        // Skip invalid values: the cluster may have stored them while it ran other software.
        const parsed = parseConfig(name, definition, text)
        if (parsed.ok) return parsed.value
      }
    }
    return this.#defaultOf(key)
  }

  #defaultOf(key: BrokerConfigName): unknown {
    return this.#defaults[key] ?? definitionOf(key).defaultValue
  }
}

function definitionOf(key: BrokerConfigName): ConfigDefinition {
  return brokerConfigs[key] as ConfigDefinition
}

/** Why a node could not store a dynamic setting of its own. */
export interface SettingFailure {
  readonly reason: string
  /** False if another attempt would get the same answer. */
  readonly isRetriable: boolean
}
