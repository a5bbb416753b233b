/**
 * Parses and applies the log levels that a node starts with: from `--log-level`, and from the Log4j
 * variables of Kafka's images.
 */
import { isThreshold, LOGGERS, LogLevels, ROOT_LOGGER, THRESHOLDS } from '#foundation/io'
import type { Telemetry, Threshold } from '#foundation/io'
import type { Environment, PropertySource } from './server-properties.ts'

export interface ReadLevels {
  /** By logger. */
  readonly levels: ReadonlyMap<string, Threshold>
  /** Why entries were left out. */
  readonly problems: readonly string[]
}

/** Loggers of Apache Kafka, and ours that tell of the same things. */
export const JAVA_LOGGERS: ReadonlyMap<string, readonly string[]> = new Map(
  Object.entries({
    kafka: [ROOT_LOGGER],
    'kafka.authorizer.logger': ['authorizer'],
    'kafka.cluster': ['isr'],
    'kafka.controller': ['controller'],
    'kafka.coordinator': ['coordinator', 'group', 'transaction'],
    'kafka.coordinator.group': ['group'],
    'kafka.coordinator.transaction': ['transaction'],
    'kafka.log': ['log'],
    'kafka.network': ['connection', 'network'],
    'kafka.raft': ['quorum'],
    'org.apache.kafka.controller': ['controller'],
    'org.apache.kafka.coordinator.group': ['group'],
    'org.apache.kafka.raft': ['quorum'],
    'org.apache.kafka.storage': ['log'],
    'state.change.logger': ['partition'],
  }),
)

/** Further levels of Log4j, which mean the same here as one of ours. */
const SYNONYMS: ReadonlyMap<string, Threshold> = new Map([
  ['ALL', 'TRACE'],
  ['OFF', 'FATAL'],
])

/** Reads a list such as `warn,quorum=debug`. A level without a logger is the root's. */
export function readLogLevels(text: string): ReadLevels {
  const entries = text.split(',').flatMap((entry) => (entry.trim() === '' ? [] : [entryOf(entry)]))
  const levels = new Map<string, Threshold>()
  const problems: string[] = []
  // As in Log4j, `kafka.coordinator.group` wins over `kafka.coordinator` in any order.
  for (const { name, level } of entries.toSorted((a, b) => rankOf(a.name) - rankOf(b.name))) {
    const loggers = LOGGERS.includes(name) ? [name] : JAVA_LOGGERS.get(name)
    const threshold = SYNONYMS.get(level.toUpperCase()) ?? level.toUpperCase()
    if (loggers === undefined) problems.push(`there is no logger '${name}'`)
    else if (isThreshold(threshold)) for (const logger of loggers) levels.set(logger, threshold)
    else problems.push(`'${level}' is none of the levels ${THRESHOLDS.join(', ')}`)
  }
  return { levels, problems }
}

function entryOf(text: string): { readonly name: string; readonly level: string } {
  const at = text.indexOf('=')
  return { name: at < 0 ? ROOT_LOGGER : text.slice(0, at).trim(), level: text.slice(at + 1).trim() }
}

/** Of two names for one logger, that with the higher rank counts: ours, or else the longer one. */
function rankOf(name: string): number {
  return JAVA_LOGGERS.has(name) ? name.length : Number.MAX_SAFE_INTEGER
}

/**
 * Reads the two variables of Apache's and Confluent's images. They were written for Log4j, so what
 * has no meaning here is no reason to refuse the start.
 */
export function readLog4jVariables(environment: Environment): ReadLevels {
  // Log4j's appenders may follow the root's level: `WARN, stdout`.
  const root = readLogLevels(environment['KAFKA_LOG4J_ROOT_LOGLEVEL']?.split(',')[0] ?? '')
  const loggers = readLogLevels(environment['KAFKA_LOG4J_LOGGERS'] ?? '')
  const told = (what: string, { problems }: ReadLevels): string[] =>
    problems.length === 0 ? [] : [`Ignoring ${what}: ${problems.join('; ')}`]
  return {
    levels: new Map([...root.levels, ...loggers.levels]),
    problems: [
      ...told('KAFKA_LOG4J_ROOT_LOGLEVEL', root),
      ...told('a part of KAFKA_LOG4J_LOGGERS', loggers),
    ],
  }
}

/**
 * The telemetry of a node, at the levels that its sources ask for; a later source wins. Telemetry
 * that writes every line gets levels here, so that they can be changed on any node.
 */
export function withLevels(telemetry: Telemetry, sources: readonly PropertySource[]): Telemetry {
  const { metrics, levels = new LogLevels('debug') } = telemetry
  for (const { logLevels = [] } of sources) {
    for (const [logger, threshold] of logLevels) levels.set(logger, threshold)
  }
  return {
    metrics,
    levels,
    log: (level, event, message, fields) => {
      if (levels.isEnabled(level, event)) telemetry.log(level, event, message, fields)
    },
  }
}
