/**
 * Builds and parses keys of the form `listener.name.<listener>.[<mechanism>.]<key>`, which apply to
 * one listener.
 */
import { brokerConfig } from './broker-configs.ts'
import type { BrokerConfigName } from './broker-configs.ts'

const PREFIXED = /^listener\.name\.[^.]+\.(?:[\w-]+\.(?=sasl\.|connections\.max\.reauth))?(.+)$/
const PER_LISTENER =
  /^(ssl\.(?!allow)|sasl\.(?!mechanism\.)|principal\.|connections\.max\.reauth|max\.connection(s|\.creation\.rate)$)/

export function listenerPrefix(listenerName: string): string {
  return `listener.name.${listenerName.toLowerCase()}.`
}

/** The key after a listener's prefix. Undefined if there is no prefix or no such key. */
export function withoutListenerPrefix(name: string): BrokerConfigName | undefined {
  const key = PREFIXED.exec(name)?.[1] ?? ''
  return brokerConfig(key) === undefined ? undefined : (key as BrokerConfigName)
}

/** The name of the listener that a key's prefix names, in capitals. */
export function listenerOf(name: string): string | undefined {
  return /^listener\.name\.([^.]+)\./.exec(name)?.[1]?.toUpperCase()
}

/** True if a listener can have its own value of this key. */
export function isPerListener(key: BrokerConfigName): boolean {
  return PER_LISTENER.test(key)
}
