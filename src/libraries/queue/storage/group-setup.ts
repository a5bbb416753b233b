/**
 * Checks and sets the configs of a queue's share group, and enables the dead letters that brokers
 * write for records at the delivery limit.
 */
import { UNREGISTERED_CONTROLLER_TEXT } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import { askAhead, Backoff, KafkaError } from '#client'
import type { ClusterClient } from '#client'
import {
  alterConfigs,
  describeConfigsAt,
  describeTopicConfigs,
  isRefusedSetting,
  updateFeatures,
} from '#client/admin'
import type { ConfigValue } from '#client/admin'
import { QueueError } from '../errors.ts'
import type { QueueLayout } from './layout.ts'
import { settingOf, tryOptional, unsuitableClusterError } from './setup-steps.ts'

type Settings = Readonly<Record<string, string>>

const GROUP_SETTINGS: Settings = {
  'share.auto.offset.reset': 'earliest',
  'share.isolation.level': 'read_committed',
  'share.renew.acknowledge.enable': 'true',
}
const DELIVERY_LIMIT_KEY = 'share.delivery.count.limit'
/**
 * The lowest safe delivery limit, which is Kafka's default. A job runs only at its first delivery.
 * On a redelivery the worker tries to rewrite it as a new record, with a fresh delivery count.
 */
const DELIVERY_LIMIT_MIN = 5
/** The highest delivery limit that a broker with default settings allows. */
const DELIVERY_LIMIT_PREFERRED = 10

const DEAD_LETTERS_KEY = 'errors.deadletterqueue.group.enable'
/** For the dead-letter topic. */
export const TAKES_DEAD_LETTERS: Settings = { [DEAD_LETTERS_KEY]: 'true' }

/** All that a new queue's group gets. */
export function groupSettingsOf({ dead }: QueueLayout): Settings {
  const limit = { [DELIVERY_LIMIT_KEY]: String(DELIVERY_LIMIT_PREFERRED) }
  return { ...GROUP_SETTINGS, ...limit, ...deadLetterSettings(dead) }
}

function deadLetterSettings(topic: string): Settings {
  return {
    'errors.deadletterqueue.topic.name': topic,
    'errors.deadletterqueue.copy.record.enable': 'true',
  }
}

/** The share group's configs, by what any broker knows, and by what each one does. */
interface GroupConfigs {
  readonly atAny: Promise<ConfigValue[]>
  readonly byBroker: Promise<Map<number, Promise<ConfigValue[]>>>
}

/** Sends the requests for {@link setUpGroup}. */
export function askGroupConfigs(
  client: ClusterClient,
  layout: QueueLayout,
  cluster = client.metadata([]),
): GroupConfigs {
  const any = client.any()
  const atAny = askAhead(any.then((node) => configsAt(node, layout)))
  const ask = async (nodeId: number): Promise<ConfigValue[]> => {
    const node = await client.node(nodeId)
    return node === (await any) ? atAny : configsAt(node, layout)
  }
  const byBroker = cluster.then(
    ({ brokers }) => new Map(brokers.map(({ nodeId }) => [nodeId, askAhead(ask(nodeId))])),
  )
  return { atAny, byBroker: askAhead(byBroker) }
}

function configsAt(node: NodeConnection, { name }: QueueLayout): Promise<ConfigValue[]> {
  return describeConfigsAt(node, { kind: 'group', name })
}

/**
 * Sets the share group's configs that still have their default. An explicit value is never
 * overwritten: it is kept, or rejected if it is unsafe. Returns the configs from before the change.
 */
export async function setUpGroup(
  client: ClusterClient,
  layout: QueueLayout,
  asked = askGroupConfigs(client, layout),
): Promise<ConfigValue[]> {
  const group = { kind: 'group', name: layout.name } as const
  const current = await asked.atAny
  const requiredChanges = defaultsToOverride(GROUP_SETTINGS, current)
  if (requiredChanges.length > 0) {
    await alterConfigs(client, group, requiredChanges, false).catch((cause: unknown) => {
      if (!(cause instanceof KafkaError) || !isRefusedSetting(cause)) throw cause
      const needed = requiredChanges.map(({ name, value }) => `${name}=${value}`).join(' and ')
      const message = `Cannot open queue '${layout.name}': its group needs ${needed}, or jobs can be lost or repeated. Ask the cluster's administrator to allow that. ${cause.message}`
      throw new QueueError('REFUSED', message, { cause })
    })
  }
  const optionalChanges = defaultsToOverride(
    { [DELIVERY_LIMIT_KEY]: String(DELIVERY_LIMIT_PREFERRED) },
    current,
  )
  if (optionalChanges.length > 0)
    await tryOptional(() => alterConfigs(client, group, optionalChanges, false))
  const isOutdated = requiredChanges.length + optionalChanges.length > 0
  const latest = isOutdated ? askGroupConfigs(client, layout) : asked
  await checkGroupConfigs(client, layout, latest)
  return current
}

/**
 * Lets the broker write a dead letter for a record that has used up its deliveries, which it would
 * otherwise drop. That needs `share.version` 2, which every cluster that can run a queue supports.
 * Returns null, or why it could not and what to do.
 *
 * @param waitsForVoters throws a retriable error while a voter of a new cluster has not started yet
 */
export async function enableBrokerDeadLetters(
  client: ClusterClient,
  { name, dead }: QueueLayout,
  groupConfigs: readonly ConfigValue[],
  shareVersion: number,
  waitsForVoters: boolean,
): Promise<string | null> {
  const advice = `Run 'highwater queue create ${name}' as an administrator`
  const upgrade = () =>
    updateFeatures(client, [{ name: 'share.version', level: 2 }], 'upgrade', false).catch(
      (error: unknown) => {
        const isEarly =
          error instanceof KafkaError && error.message.includes(UNREGISTERED_CONTROLLER_TEXT)
        if (!isEarly || !waitsForVoters) throw error
        const detail = 'a controller of the quorum has not started yet'
        throw new KafkaError(errorCodes.BROKER_NOT_AVAILABLE, 'raise share.version to 2', detail)
      },
    )
  if (shareVersion < 2 && (await tryOptional(upgrade)) === null) {
    return `share.version is 1, and raising it was refused. ${advice}`
  }
  const changes = defaultsToOverride(deadLetterSettings(dead), groupConfigs)
  if (changes.length === 0) return null
  const enable = { name: DEAD_LETTERS_KEY, value: 'true' }
  const configure = async (): Promise<void> => {
    // A declared topic has the setting, and nobody may be allowed to alter that topic.
    const configs = (await describeTopicConfigs(client, [dead], [enable.name])).get(dead)
    if (settingOf(configs, enable.name) !== enable.value)
      await alterConfigs(client, { kind: 'topic', name: dead }, [enable], false)
    await alterConfigs(client, { kind: 'group', name }, changes, false)
  }
  if ((await tryOptional(configure)) !== null) return null
  return `its group has no dead-letter topic, and setting one was refused. ${advice}`
}

/**
 * Returns those of `settings` that differ from the group's value, where that value is only a
 * default.
 */
function defaultsToOverride(settings: Settings, current: readonly ConfigValue[]) {
  return Object.entries(settings)
    .filter(([name, value]) => settingOf(current, name) !== value)
    .filter(([name]) => current.some((it) => it.name === name && it.source !== 'group'))
    .map(([name, value]) => ({ name, value }))
}

/**
 * Verifies the group's configs on every broker. A broker that has not received them yet would start
 * the group at the latest offset.
 */
async function checkGroupConfigs(
  client: ClusterClient,
  layout: QueueLayout,
  { byBroker }: GroupConfigs,
): Promise<void> {
  const { name } = layout
  const unsafeConfigError = (
    key: string,
    actual: string | null,
    expected: string | number,
  ): QueueError =>
    unsuitableClusterError(
      layout,
      `group '${name}' has ${key}=${actual}, which can lose or repeat jobs. Run 'highwater config set group ${name} ${key}=${expected}'`,
    )
  const backoff = new Backoff(client, client.timeoutMs)
  for (const [nodeId, first] of await byBroker) {
    for (let values = await first; ; values = await configsAt(await client.node(nodeId), layout)) {
      const limit = settingOf(values, DELIVERY_LIMIT_KEY)
      const [key, expected] =
        Object.entries(GROUP_SETTINGS).find(([it, value]) => settingOf(values, it) !== value) ?? []
      if (key === undefined || expected === undefined) {
        if (Number(limit) < DELIVERY_LIMIT_MIN)
          throw unsafeConfigError(DELIVERY_LIMIT_KEY, limit, DELIVERY_LIMIT_PREFERRED)
        break
      }
      const mayBePropagating = values.some((it) => it.name === key && it.source !== 'group')
      if (!mayBePropagating || !(await backoff.wait()))
        throw unsafeConfigError(key, settingOf(values, key), expected)
    }
  }
}
