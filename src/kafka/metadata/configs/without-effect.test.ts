import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { brokerConfigs } from './broker/broker-configs.ts'
import { checkBrokerConfigs } from './checks/broker-check.ts'
import { synonymsOfTopicKey } from './synonyms.ts'
import { topicConfigNames, topicConfigs } from './topic/topic-configs.ts'
import { isWithoutEffect } from './without-effect.ts'

const src = join(import.meta.dirname, '..', '..', '..')
/** Files that only declare, check or pass on keys. A mention there does not count as a use. */
const DECLARATIONS =
  /configs\/(broker|topic)\/|configs\/(checks\/)?(broker-relations|synonyms|topic-settings|topic-check|without-effect)\.ts$|\.(test|fixture|suite)\.ts$/
/** Modules that ask a cluster for its settings, or configure one. They do not obey a key. */
const TOOLS = /^(client|app\/(cli|testing)|operations\/(console|doctor))\/|\/risks\//
const code = globSync('**/*.ts', { cwd: src })
  .map((path) => path.replaceAll('\\', '/'))
  .filter((path) => !DECLARATIONS.test(path) && !TOOLS.test(path))
  .map((path) => readFileSync(join(src, path), 'utf8'))
  .join('\n')

/** Topic key → the field of TopicSettings that has its value. */
const fieldOf = new Map(
  [
    ...readFileSync(join(import.meta.dirname, 'topic-settings.ts'), 'utf8').matchAll(
      /^ {4}(\w+): (?:get\('internal\.[\w.]+'\) \?\? )?get\('([\w.]+)'\)/gm,
    ),
  ].map(([, field = '', key = '']) => [key, field]),
)

/** Keys that have no field of their own. */
const ELSEWHERE = [
  'cleanup.policy',
  'compression.gzip.level',
  'compression.zstd.level',
  // Refused when it is true.
  'remote.storage.enable',
]

function isTopicKeyUsed(key: string): boolean {
  const field = fieldOf.get(key)
  if (field !== undefined) return new RegExp(`\\b${field}\\b`).test(code)
  return ELSEWHERE.includes(key) || code.includes(`'${key}'`)
}

/** Broker keys that are the default of a topic key which somebody uses. */
const defaults = new Set<string>(
  topicConfigNames
    .filter(isTopicKeyUsed)
    .flatMap((name) => synonymsOfTopicKey(name).map(({ key }) => key)),
)

describe('the list of keys without effect', () => {
  it.each(Object.keys(brokerConfigs))('%s is used or on the list, and not both', (key) => {
    const isUsed = code.includes(`'${key}'`) || defaults.has(key)
    expect(isUsed).not.toBe(isWithoutEffect(key))
  })

  it.each(topicConfigNames.filter((name) => !topicConfigs[name].internal))(
    'the topic key %s is used or on the list, and not both',
    (key) => {
      expect(isTopicKeyUsed(key)).not.toBe(isWithoutEffect(key))
    },
  )

  it('is the only place that says so, because descriptions take their words from it', () => {
    const saying = Object.entries({ ...brokerConfigs, ...topicConfigs }).filter(([, definition]) =>
      /without effect|no effect|compatibility|ignored/i.test(definition.documentation),
    )
    expect(saying.map(([key]) => key)).toEqual([])
  })

  it('is logged in one line if a node sets some of them', () => {
    const given = new Map([
      ['background.threads', '2'],
      ['num.partitions', '3'],
      ['num.io.threads', '8'],
    ])
    const { warnings, errors } = checkBrokerConfigs(given)
    expect(errors).toEqual([])
    expect(warnings.map(({ message }) => message)).toEqual([
      'Without effect in this version: background.threads, num.io.threads',
    ])
  })
})
