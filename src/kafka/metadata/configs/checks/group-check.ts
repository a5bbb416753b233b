import { DEAD_LETTERS_SINCE, SHARE_VERSION } from '../../features.ts'
import type { BrokerSettings } from '../broker-settings.ts'
import { DEAD_LETTER_TOPIC, groupConfig } from '../group/group-configs.ts'
import { GroupSettings } from '../group/group-settings.ts'
import { whyIneffectiveOnGroup } from '../ineffective.ts'
import { parseConfig } from '../value.ts'
import type { ConfigProblem } from '../value.ts'

interface Cluster {
  readonly broker: BrokerSettings
  /** The finalized level of share.version. */
  readonly shareVersion: number
}

/** Each session timeout with the heartbeat interval that must be shorter. */
const SESSIONS = [
  ['consumer.session.timeout.ms', 'consumer.heartbeat.interval.ms'],
  ['share.session.timeout.ms', 'share.heartbeat.interval.ms'],
  ['streams.session.timeout.ms', 'streams.heartbeat.interval.ms'],
] as const

/**
 * Checks a group's values: each on its own, then together. If there is a problem, the controller
 * answers INVALID_CONFIG.
 *
 * @param stored the group's values before the change. Those that stay as they are pass unchecked.
 */
export function checkGroupConfigs(
  values: ReadonlyMap<string, string>,
  stored: ReadonlyMap<string, string>,
  cluster: Cluster,
): ConfigProblem[] {
  const isChanged = (key: string): boolean => values.get(key) !== stored.get(key)
  const problem = (key: string, why: string | undefined): ConfigProblem[] => {
    if (why === undefined) return []
    return [{ key, value: values.get(key) ?? null, message: `Cannot set ${key}: ${why}` }]
  }
  const alone = [...values]
    .filter(([key]) => isChanged(key))
    .flatMap(([key, text]) => {
      const definition = groupConfig(key)
      if (definition === undefined) return problem(key, whyIneffectiveOnGroup(key, text))
      const parsed = parseConfig(key, definition, text)
      return parsed.ok ? problem(key, whyRefused(key, parsed.value, cluster)) : [parsed.problem]
    })
  if (alone.length > 0) return alone
  const settings = new GroupSettings(values, cluster.broker)
  return SESSIONS.filter((keys) => keys.some(isChanged)).flatMap(([session, heartbeat]) => {
    const [sessionMs, heartbeatMs] = [settings.get(session), settings.get(heartbeat)]
    const why = `found ${sessionMs}, wanted more than ${heartbeat}, which is ${heartbeatMs}`
    return sessionMs > heartbeatMs ? [] : problem(session, why)
  })
}

/** Why this cluster does not take a value that is valid in itself. */
function whyRefused(key: string, value: unknown, cluster: Cluster): string | undefined {
  if (key === DEAD_LETTER_TOPIC) return whyNoDeadLetterTopic(value as string, cluster)
  const bounds = groupConfig(key)?.broker
  if (bounds === undefined) return undefined
  const found = value as number
  const min = bounds.min === undefined ? -Infinity : cluster.broker.get(bounds.min)
  const max = bounds.max === undefined ? Infinity : cluster.broker.get(bounds.max)
  if (found < min) return `found ${found}, wanted at least ${min}, the brokers' ${bounds.min}`
  if (found > max) return `found ${found}, wanted at most ${max}, the brokers' ${bounds.max}`
  return undefined
}

/** Apache Kafka takes the name at any level, and then drops the records that it gives up. */
function whyNoDeadLetterTopic(name: string, { shareVersion }: Cluster): string | undefined {
  if (name === '' || shareVersion >= DEAD_LETTERS_SINCE) return undefined
  const level = `${SHARE_VERSION}=${DEAD_LETTERS_SINCE}`
  return `dead-letter topics need ${level}, and the cluster has ${shareVersion}. Run 'highwater feature upgrade ${level}' first`
}
