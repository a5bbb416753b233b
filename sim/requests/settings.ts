/** Settings for topics, groups and brokers. Most values pass the check of their key, but only just. */
import { INT32_MAX } from '#foundation/base'
import type { Prng } from '#foundation/base'
import {
  brokerConfig,
  brokerConfigNames,
  configResourceTypes,
  groupConfig,
  groupConfigNames,
  parseConfig,
  topicConfig,
  topicConfigNames,
} from '#kafka/metadata'
import type { ConfigDefinition } from '#kafka/metadata'
import { ODD_NAMES } from './extremes.ts'

const { TOPIC, GROUP } = configResourceTypes
const NUMBERS = [-2, -1, 0, 1, 2, 1_000, 2 ** 20, INT32_MAX, 2 ** 53].map(String)
const WORDS = `true false compact compact,delete gzip zstd LogAppendTime earliest read_committed
  by_duration:P100000000D * 0:1 0.5 1e308 9223372036854775807`.split(/\s+/)
const VALUES = ['', ...NUMBERS, ...WORDS, ...ODD_NAMES]

/**
 * The keys for connections would rightly shut the operator out. A preallocated segment would take a
 * gigabyte of the simulator's memory.
 */
const LEFT_OUT = /listener|^max\.connection|preallocate/

interface Key {
  readonly name: string
  readonly values: readonly string[]
}

function keysOf(
  names: readonly string[],
  definitionOf: (name: string) => ConfigDefinition | undefined,
): Key[] {
  return names.flatMap((name) => {
    if (LEFT_OUT.test(name)) return []
    const definition = definitionOf(name)
    const values = VALUES.filter((value) => definition && parseConfig(name, definition, value).ok)
    return values.length === 0 ? [] : [{ name, values }]
  })
}

const isDynamic = (name: string): boolean => brokerConfig(name)?.update !== 'read-only'
const topicKeys = keysOf(topicConfigNames, topicConfig)
const groupKeys = keysOf(groupConfigNames, groupConfig)
const brokerKeys = keysOf(brokerConfigNames.filter(isDynamic), brokerConfig)

export function drawSetting(prng: Prng, resourceType: number): { name: string; value: string } {
  const keys = resourceType === TOPIC ? topicKeys : resourceType === GROUP ? groupKeys : brokerKeys
  const { name, values } = prng.pick(keys)
  return { name, value: prng.pick(values) }
}
