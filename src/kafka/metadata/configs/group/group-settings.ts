import { configResourceTypes } from '../../image/configs.ts'
import type { ConfigsImage } from '../../image/configs.ts'
import type { BrokerSettings } from '../broker-settings.ts'
import { parseConfig } from '../value.ts'
import { groupConfigs, parseOffsetReset } from './group-configs.ts'
import type {
  GroupConfigDefinition,
  GroupConfigName,
  GroupConfigValue,
  OffsetReset,
} from './group-configs.ts'

/** A group's effective configuration: its own values over those of the broker. */
export class GroupSettings {
  readonly #own: ReadonlyMap<string, string>
  readonly #broker: BrokerSettings

  constructor(own: ReadonlyMap<string, string>, broker: BrokerSettings) {
    this.#own = own
    this.#broker = broker
  }

  get<K extends GroupConfigName>(key: K): GroupConfigValue<K> {
    const { broker: keys, defaultValue } = groupConfigs[key] as GroupConfigDefinition
    const inherited = keys === undefined ? defaultValue : this.#broker.get(keys.fallback)
    return (this.own(key) ?? inherited) as GroupConfigValue<K>
  }

  /** True if somebody has chosen the value, for this group or for the broker. */
  isSet(key: GroupConfigName): boolean {
    const { broker: keys } = groupConfigs[key] as GroupConfigDefinition
    return this.own(key) !== undefined || (keys !== undefined && this.#broker.isSet(keys.fallback))
  }

  /**
   * The group's own value; undefined if it has none, or an invalid one that other software has
   * stored. The broker's bounds may have moved since, so a number is kept within them (KIP-1240).
   */
  own(key: GroupConfigName): unknown {
    const text = this.#own.get(key)
    if (text === undefined) return undefined
    const definition = groupConfigs[key] as GroupConfigDefinition
    const parsed = parseConfig(key, definition, text)
    if (!parsed.ok) return undefined
    const { min, max } = definition.broker ?? {}
    let value = parsed.value
    if (min !== undefined) value = Math.max(value as number, this.#broker.get(min))
    if (max !== undefined) value = Math.min(value as number, this.#broker.get(max))
    return value
  }
}

export function groupSettings(
  { configs }: { readonly configs: ConfigsImage },
  broker: BrokerSettings,
  groupId: string,
): GroupSettings {
  return new GroupSettings(configs.of(configResourceTypes.GROUP, groupId), broker)
}

export function shareOffsetReset(settings: GroupSettings): OffsetReset {
  return parseOffsetReset(settings.get('share.auto.offset.reset')) ?? { to: 'latest' }
}
