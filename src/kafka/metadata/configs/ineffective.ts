/** Finds dynamic settings that have no effect, and builds the warnings about them. */
import { closestKey } from '#foundation/base'
import type { BrokerSettings } from './broker-settings.ts'
import { brokerConfig, brokerConfigNames } from './broker/broker-configs.ts'
import { listenerOf, withoutListenerPrefix } from './broker/listener-keys.ts'
import { foreignKey } from './checks/foreign-keys.ts'
import { groupConfig, groupConfigNames } from './group/group-configs.ts'
import { planListeners } from './listeners.ts'
import { synonymsOfTopicKey } from './synonyms.ts'
import { topicConfig, topicConfigNames } from './topic/topic-configs.ts'
import { parseConfig } from './value.ts'
import { isReadOnlyFromFile, whyWithoutEffect } from './without-effect.ts'

const WITHOUT_EFFECT = 'Without effect in this version: '
/** For the reasons of `hindered.ts`, which differ from topic to topic. */
const HINDERED = 'Without effect because of other settings: '
/** The listener name under which the HTTP port finds its TLS settings. */
const HTTP_LISTENER = 'HTTP'
/** A suggestion costs a comparison with every key, and a request may name thousands of keys. */
const NAMED_MAX = 20

/** Why a topic's value changes nothing; undefined if it has an effect. */
export function whyIneffectiveOnTopic(key: string, text: string): string | undefined {
  const definition = topicConfig(key)
  if (definition === undefined) return noSuchKey(key, topicConfigNames)
  // Other software may have stored it.
  if (!parseConfig(key, definition, text).ok) return `wanted ${definition.wanted}`
  return whyWithoutEffect(key)
}

/** Why a group's value changes nothing; undefined if it has an effect. */
export function whyIneffectiveOnGroup(key: string, text: string): string | undefined {
  if (key === 'streams.num.warmup.replicas') return 'no warm-up tasks are assigned'
  const definition = groupConfig(key)
  if (definition === undefined) return noSuchKey(key, groupConfigNames)
  return parseConfig(key, definition, text).ok ? undefined : `wanted ${definition.wanted}`
}

/**
 * Why a broker's dynamic value changes nothing; undefined if it has an effect.
 *
 * @param broker the settings of the broker that the value is for; null: it is for all, or another
 */
export function whyIneffectiveOnBroker(
  key: string,
  broker: BrokerSettings | null,
): string | undefined {
  if (brokerConfig(withoutListenerPrefix(key) ?? key) === undefined) {
    if (foreignKey(key) !== undefined) return 'Highwater does not have what this key configures'
    // A topic's key may be spelled almost like a broker's key that means something else.
    const ofTopic = topicConfigNames.find((name) => name === key)
    const synonym = ofTopic && synonymsOfTopicKey(ofTopic)[0]?.key
    return synonym ? `no such key, did you mean ${synonym}?` : noSuchKey(key, brokerConfigNames)
  }
  const reason = whyWithoutEffect(key)
  if (reason !== undefined) return reason
  if (isReadOnlyFromFile(key)) return 'a node reads it only from its configuration, at the start'
  return broker === null ? undefined : whyIneffectiveOnListener(key, broker)
}

function whyIneffectiveOnListener(key: string, broker: BrokerSettings): string | undefined {
  const listener = listenerOf(key)
  if (listener === undefined || listener === HTTP_LISTENER) return undefined
  const { listeners, controllerNames } = planListeners(broker).plan
  if (controllerNames.includes(listener)) {
    const reason = 'a controller listener reads its SASL settings only at the start'
    return withoutListenerPrefix(key)?.startsWith('sasl.') ? reason : undefined
  }
  if (listeners.some(({ name }) => name === listener)) return undefined
  return `the broker has no listener ${listener}`
}

function noSuchKey(key: string, known: readonly string[]): string {
  const near = closestKey(key, known)
  return near === undefined ? 'no such key' : `no such key, did you mean ${near}?`
}

/** In a properties file without backslashes, each line of a private key or password becomes a key. */
export function mayBeTornSecret(key: string): boolean {
  return topicConfig(key) === undefined && !/^[a-z]+(\.[\w-]+)+$/.test(key) && !brokerConfig(key)
}

/** One sentence that names the values for which `why` has a reason; null if there are none. */
export function ineffectiveConfigsWarning(
  values: Iterable<readonly [key: string, text: string]>,
  why: (key: string, text: string) => string | undefined,
): string | null {
  const named: string[] = []
  for (const [key, text] of values) {
    const reason = why(key, text)
    if (reason === undefined) continue
    if (named.length === NAMED_MAX) return `${WITHOUT_EFFECT}${named.join(', ')} and more`
    named.push(`${mayBeTornSecret(key) ? 'a name that may be part of a secret' : key} (${reason})`)
  }
  return named.length === 0 ? null : WITHOUT_EFFECT + named.join(', ')
}

/**
 * One sentence that names hindered values; null if there are none.
 *
 * @param reasons by key, after a change
 * @param isNews says which keys to name
 */
export function conflictingConfigsWarning(
  reasons: ReadonlyMap<string, string>,
  isNews: (key: string) => boolean = () => true,
): string | null {
  const named = [...reasons].filter(([key]) => isNews(key)).map(([key, it]) => `${key} (${it})`)
  return named.length === 0 ? null : HINDERED + named.join(', ')
}

export function joinWarnings(...notes: ReadonlyArray<string | null>): string | null {
  return notes.filter((note) => note !== null).join('. ') || null
}

/** Like {@link documentWithReason}, for a hindered value. */
export function documentHindered(documentation: string, reason: string): string {
  return `${documentation} ${HINDERED}${reason}.`
}

/** A key's documentation for DescribeConfigs. It ends with the reason, if there is one. */
export function documentWithReason(documentation: string, reason: string | undefined): string {
  if (reason === undefined) return documentation
  return `${documentation} ${WITHOUT_EFFECT}${reason}${reason.endsWith('?') ? '' : '.'}`.trim()
}

/** The reason that one of the two functions above has added. So a client asks the node that knows. */
export function reasonInDocumentation(documentation: string | null): string | undefined {
  const reason = documentation?.split(WITHOUT_EFFECT)[1] ?? documentation?.split(HINDERED)[1]
  return reason?.replace(/\.$/, '')
}
