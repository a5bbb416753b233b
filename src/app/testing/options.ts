/** Checks the options of a cluster and of its topics. */
import type { ClusterOptions, TopicOptions, Topics } from './api/cluster.ts'
import type { Config } from './api/observing.ts'
import {
  anything,
  callable,
  check,
  checkFields,
  either,
  flag,
  integer,
  invalid,
  milliseconds,
  object,
  oneOf,
  text,
} from './arguments.ts'

export const PORT_MAX = 65_535

/** The options that `startCluster` and `simulate` share. */
export const SHARED_RULES = {
  brokers: integer(1, 26),
  controllers: integer(1, 9),
  racks: {
    wanted: 'an array of one or more names',
    test: (value: unknown) =>
      Array.isArray(value) && value.length > 0 && value.every((rack) => text.test(rack)),
  },
  // `readTopics` checks them.
  topics: anything,
  config: either(object, callable),
  // `Users` checks their contents.
  sasl: either(flag, object),
  acls: either(flag, { wanted: 'an array of rules', test: Array.isArray }),
  dir: text,
  timeoutMs: milliseconds,
  openConnections: oneOf('warn', 'throw', 'ignore'),
}

export function checkClusterOptions(options: ClusterOptions): void {
  checkFields('the options of startCluster', options, {
    ...SHARED_RULES,
    transport: oneOf('tcp', 'memory'),
    port: integer(0, PORT_MAX),
    tls: flag,
    http: flag,
    schemaRegistry: flag,
    existing: either(text, oneOf(false)),
  })
  for (const name of ['http', 'port', 'schemaRegistry', 'tls'] as const) {
    if (options[name] && options.transport === 'memory')
      throw invalid(`this transport with '${name}'`, options.transport, "'tcp'")
  }
  if (options.http === true && options.tls === true)
    throw invalid(
      "'http' with 'tls'",
      true,
      'only one of them, because the web console would connect without TLS',
    )
}

export function readTopics(topics: Topics): Map<string, TopicOptions> {
  if (Array.isArray(topics)) {
    for (const name of topics) check('the name of a topic', name, text)
    return new Map(topics.map((name: string) => [name, {}]))
  }
  check('the topics', topics, { ...object, wanted: 'an array of names, or options by name' })
  const entries = Object.entries(topics as Record<string, TopicOptions>)
  for (const [name, options] of entries) {
    checkFields(`the options of topic '${name}'`, options, {
      partitions: integer(1, 2 ** 31 - 1),
      replicationFactor: integer(1, 2 ** 15 - 1),
      config: object,
    })
  }
  return new Map(entries)
}

export function readConfig(config: Config): Map<string, string> {
  check('the configuration', config, object)
  const entries = Object.entries(config).map(([key, value]) => {
    if (['string', 'number', 'boolean'].includes(typeof value)) return [key, String(value)] as const
    throw invalid(`the value of ${key}`, value, 'a string, a number or a boolean')
  })
  return new Map(entries)
}
