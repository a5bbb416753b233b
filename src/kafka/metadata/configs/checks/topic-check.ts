import { closestKey } from '#foundation/base'
import { isTiered } from '../../topic-support.ts'
import type { BrokerSettings } from '../broker-settings.ts'
import { brokerConfigNames } from '../broker/broker-configs.ts'
import { topicKeyOfSynonym } from '../synonyms.ts'
import { resolveTopicConfig } from '../topic-settings.ts'
import { topicConfig, topicConfigNames } from '../topic/topic-configs.ts'
import { parseConfig } from '../value.ts'
import type { ConfigProblem } from '../value.ts'

/**
 * Checks a topic's values: each on its own, then together with the broker's. If there is a problem,
 * the controller answers INVALID_CONFIG.
 *
 * @param stored the topic's values before the change. Those that stay as they are pass unchecked:
 *   other software may have stored them, and they must not block the change of another key.
 */
export function checkTopicConfigs(
  overrides: ReadonlyMap<string, string>,
  broker: BrokerSettings,
  stored: ReadonlyMap<string, string> = new Map(),
): ConfigProblem[] {
  const problems: ConfigProblem[] = []
  for (const [key, text] of overrides) {
    if (text === stored.get(key)) continue
    const definition = topicConfig(key)
    if (definition === undefined) {
      problems.push({
        key,
        value: text,
        message: `Cannot set ${key}: no such topic configuration, ${hintFor(key)}`,
      })
      continue
    }
    const parsed = parseConfig(key, definition, text)
    if (!parsed.ok) problems.push(parsed.problem)
  }
  return problems.length > 0 ? problems : checkTogether(overrides, broker, stored)
}

/** A broker's key may be spelled almost like a topic's key that means something else. */
function hintFor(key: string): string {
  const near = closestKey(key, [...topicConfigNames, ...brokerConfigNames])
  if (near === undefined) return 'see the documentation for the keys there are'
  if (topicConfig(near) !== undefined) return `did you mean ${near}?`
  const synonym = topicKeyOfSynonym(near)
  if (synonym === undefined) return `and ${near} can only be set for brokers`
  const unit = synonym.factor === 1 ? '' : ', in milliseconds'
  return `did you mean ${synonym.key}${unit}? ${near} is its name for brokers`
}

function checkTogether(
  overrides: ReadonlyMap<string, string>,
  broker: BrokerSettings,
  stored: ReadonlyMap<string, string>,
): ConfigProblem[] {
  const isChanged = (key: string): boolean => overrides.get(key) !== stored.get(key)
  const problems: ConfigProblem[] = []
  const add = (key: string, message: string): void => {
    const value = overrides.get(key) ?? null
    problems.push({ key, value, message: `Cannot set ${key}: ${message}` })
  }
  const minCompactionLagMs = resolveTopicConfig('min.compaction.lag.ms', overrides, broker)
  const maxCompactionLagMs = resolveTopicConfig('max.compaction.lag.ms', overrides, broker)
  const isLagChanged = isChanged('min.compaction.lag.ms') || isChanged('max.compaction.lag.ms')
  if (isLagChanged && minCompactionLagMs > maxCompactionLagMs) {
    const found = `found ${minCompactionLagMs}`
    add(
      'min.compaction.lag.ms',
      `${found}, wanted at most max.compaction.lag.ms, ${maxCompactionLagMs}`,
    )
  }
  if (isTiered(overrides) && isChanged('remote.storage.enable')) {
    add('remote.storage.enable', "found 'true', wanted false: there is no remote storage")
  }
  // Brokers would start the logs at their first local segments. Apache Kafka has the same rule.
  const dropsRemote = resolveTopicConfig('remote.log.delete.on.disable', overrides, broker)
  if (!isTiered(overrides) && isTiered(stored) && !dropsRemote) {
    add(
      'remote.storage.enable',
      'the records in remote storage would be lost. To give them up, also set remote.log.delete.on.disable=true',
    )
  }
  return problems
}
