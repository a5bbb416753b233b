/**
 * Finds broker settings that are valid on their own but contradict each other, and refuses them or
 * warns.
 */
import type { BrokerConfigName } from '../broker/broker-configs.ts'
import { consumerAssignorOf } from '../broker/groups.ts'
import type { BrokerSettings } from '../broker-settings.ts'
import { conflictingBrokerConfigs } from '../hindered.ts'
import { conflictingConfigsWarning } from '../ineffective.ts'
import type { ConfigProblem } from '../value.ts'

/** Finds values that are valid on their own but contradict each other. */
export function checkBrokerRelations(settings: BrokerSettings): ConfigProblem[] {
  return [...checkIdentity(settings), ...checkTimes(settings), ...checkLimits(settings)]
}

function problem(key: BrokerConfigName, value: unknown, wanted: string): ConfigProblem {
  const text = String(value)
  return { key, value: text, message: `Cannot set ${key}: found '${text}', wanted ${wanted}` }
}

/** The first key must not exceed the second. */
function atMost(
  settings: BrokerSettings,
  low: BrokerConfigName,
  high: BrokerConfigName,
): ConfigProblem[] {
  const [a, b] = [settings.get(low) as number, settings.get(high) as number]
  return a <= b ? [] : [problem(low, a, `at most ${high}, which is ${b}`)]
}

function checkIdentity(settings: BrokerSettings): ConfigProblem[] {
  const nodeId = settings.get('node.id')
  const brokerId = settings.get('broker.id')
  if (nodeId === null || brokerId < 0 || brokerId === nodeId) return []
  return [problem('broker.id', brokerId, `the value of node.id, which is ${nodeId}`)]
}

/** Checks the ranges of retention and roll times, for static and dynamic values. */
export function checkLogTimes(settings: BrokerSettings): ConfigProblem[] {
  const problems: ConfigProblem[] = []
  for (const key of ['log.retention.ms', 'log.retention.minutes', 'log.retention.hours'] as const) {
    if (settings.get(key) === 0) problems.push(problem(key, 0, 'at least 1, or -1 for ever'))
  }
  for (const [key, min] of [
    ['log.roll.ms', 1],
    ['log.roll.jitter.ms', 0],
  ] as const) {
    const value = settings.get(key)
    if (value !== null && value < min) problems.push(problem(key, value, `at least ${min}`))
  }
  return problems
}

function checkTimes(settings: BrokerSettings): ConfigProblem[] {
  return [
    ...checkLogTimes(settings),
    ...atMost(settings, 'replica.fetch.wait.max.ms', 'replica.socket.timeout.ms'),
    ...atMost(settings, 'replica.fetch.wait.max.ms', 'replica.lag.time.max.ms'),
    ...atMost(
      settings,
      'group.consumer.min.session.timeout.ms',
      'group.consumer.session.timeout.ms',
    ),
    ...atMost(
      settings,
      'group.consumer.session.timeout.ms',
      'group.consumer.max.session.timeout.ms',
    ),
    ...atMost(
      settings,
      'group.consumer.min.heartbeat.interval.ms',
      'group.consumer.heartbeat.interval.ms',
    ),
    ...atMost(
      settings,
      'group.consumer.heartbeat.interval.ms',
      'group.consumer.max.heartbeat.interval.ms',
    ),
  ]
}

/** Values with which Apache Kafka starts, though they cannot do what was meant. */
const CONTRADICTIONS = [
  [
    'min.insync.replicas',
    'default.replication.factor',
    'a topic that is created without a number of replicas will acknowledge writes with acks=all on fewer replicas than that minimum',
  ],
  [
    'broker.heartbeat.interval.ms',
    'broker.session.timeout.ms',
    'brokers will be fenced between two heartbeats',
  ],
  ['group.min.session.timeout.ms', 'group.max.session.timeout.ms', 'no consumer can join a group'],
  [
    'group.consumer.heartbeat.interval.ms',
    'group.consumer.session.timeout.ms',
    'consumers will be removed between two heartbeats',
  ],
  [
    'group.share.heartbeat.interval.ms',
    'group.share.session.timeout.ms',
    'share consumers will be removed between two heartbeats',
  ],
  [
    'group.streams.heartbeat.interval.ms',
    'group.streams.session.timeout.ms',
    'stream threads will be removed between two heartbeats',
  ],
] as const

/** Startup warnings for {@link CONTRADICTIONS}. */
export function warnOfContradictions(settings: BrokerSettings): ConfigProblem[] {
  return CONTRADICTIONS.flatMap(([low, high, outcome]) => {
    const [a, b] = [settings.get(low), settings.get(high)]
    // Without an explicit default, assume that topics get an explicit replication factor.
    const isMeant = high !== 'default.replication.factor' || settings.isSet(high)
    if (a <= b || !isMeant) return []
    const message = `Starting though ${low} is ${a}, which is more than ${high}, ${b}: ${outcome}`
    return [{ key: low, value: String(a), message }]
  })
}

/** A startup warning for topics' defaults that cannot take effect. */
export function warnOfHindered(settings: BrokerSettings): ConfigProblem[] {
  const reasons = conflictingBrokerConfigs(settings)
  const message = conflictingConfigsWarning(reasons)
  return message === null ? [] : [{ key: [...reasons.keys()].join(), value: null, message }]
}

/** Only a warning, because the other assignors work, and a consumer that asks for this one is told. */
export function warnOfAssignors(settings: BrokerSettings): ConfigProblem[] {
  const key = 'group.consumer.assignors'
  const unknown = settings.get(key).filter((entry) => consumerAssignorOf(entry) === undefined)
  return unknown.map((value) => {
    const message = `Ignoring '${value}' in ${key}: Highwater has the assignors uniform and range, and cannot load Java classes. Consumers that ask for another get UNSUPPORTED_ASSIGNOR`
    return { key, value, message }
  })
}

const CLEANER_BUFFER_MIN = 1024 * 1024

function checkLimits(settings: BrokerSettings): ConfigProblem[] {
  const problems: ConfigProblem[] = []
  const buffer = settings.get('log.cleaner.dedupe.buffer.size')
  const bufferMin = CLEANER_BUFFER_MIN * settings.get('log.cleaner.threads')
  if (buffer < bufferMin) {
    const key = 'log.cleaner.dedupe.buffer.size'
    problems.push(problem(key, buffer, `at least ${bufferMin}, 1 MiB for each cleaner thread`))
  }
  const queued = settings.get('queued.max.request.bytes')
  const requestMax = settings.get('socket.request.max.bytes')
  if (settings.isSet('queued.max.request.bytes') && queued > 0 && queued < requestMax) {
    const wanted = `at least socket.request.max.bytes, which is ${requestMax}`
    problems.push(problem('queued.max.request.bytes', queued, wanted))
  }
  const perIp = settings.get('max.connections.per.ip')
  if (perIp === 0 && settings.get('max.connections.per.ip.overrides') === '') {
    const wanted = 'at least 1 unless max.connections.per.ip.overrides allows some addresses'
    problems.push(problem('max.connections.per.ip', perIp, wanted))
  }
  return [
    ...problems,
    ...atMost(settings, 'log.cleaner.min.compaction.lag.ms', 'log.cleaner.max.compaction.lag.ms'),
  ]
}
