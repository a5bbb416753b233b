/**
 * Warns about topic and broker settings that the cluster stores, but that have no effect in
 * Highwater.
 */
import { someOf } from '#foundation/base'
import type { Telemetry } from '#foundation/io'
import {
  configResourceTypes,
  conflictingBrokerConfigs,
  conflictingTopicConfigs,
  joinWarnings,
  conflictingConfigsWarning,
  ineffectiveConfigsWarning,
  whyIneffectiveOnBroker,
  whyIneffectiveOnTopic,
} from '#kafka/metadata'
import type { BrokerSettings, MetadataDelta, MetadataImage } from '#kafka/metadata'

interface Node {
  readonly id: number
  readonly settings: BrokerSettings
  readonly telemetry: Telemetry
}

type Change = Pick<MetadataDelta, 'before' | 'image' | 'configs'>

/** Logs the new values that concern this node. Topics with the same warning share a line. */
export function reportIneffectiveSettings(change: Change, node: Node): void {
  const { before, image, configs } = change
  const topicsByNote = new Map<string, string[]>()
  for (const { type, name } of configs) {
    const old = before.configs.of(type, name)
    const values = [...image.configs.of(type, name)].filter(([key, text]) => old.get(key) !== text)
    if (type === configResourceTypes.BROKER) reportBroker(name, values, node)
    if (type !== configResourceTypes.TOPIC) continue
    const note = joinWarnings(
      ineffectiveConfigsWarning(values, whyIneffectiveOnTopic),
      newlyHinderedOnTopic(change, name, node),
    )
    if (note === null) continue
    const topics = topicsByNote.get(note) ?? []
    topics.push(name)
    topicsByNote.set(note, topics)
  }
  for (const [note, topics] of topicsByNote) {
    node.telemetry.log('warn', 'config.ignored', `${note}, set on topic ${someOf(topics)}`)
  }
  if (configs.some(({ type }) => type === configResourceTypes.BROKER)) reportDefaults(before, node)
}

/** The cluster chooses the values of its internal topics, so nobody could act on a warning. */
function newlyHinderedOnTopic({ before, image }: Change, name: string, node: Node): string | null {
  if (name.startsWith('__')) return null
  const hinderedIn = ({ configs, topics }: MetadataImage) => {
    const replicas = topics.byName(name)?.partitions[0]?.replicas
    return conflictingTopicConfigs(configs.ofTopic(name), node.settings, replicas?.length)
  }
  const old = hinderedIn(before)
  return conflictingConfigsWarning(hinderedIn(image), (key) => !old.has(key))
}

function reportDefaults({ configs }: MetadataImage, { id, settings, telemetry }: Node): void {
  const old = conflictingBrokerConfigs(
    settings.withDynamic(configs.ofBroker(id), configs.ofDefaultBroker()),
  )
  const note = conflictingConfigsWarning(conflictingBrokerConfigs(settings), (key) => !old.has(key))
  if (note !== null) telemetry.log('warn', 'config.ignored', note, { broker: String(id) })
}

function reportBroker(name: string, values: Iterable<[string, string]>, node: Node): void {
  const isOwn = name === String(node.id)
  if (!isOwn && name !== '') return
  const broker = isOwn ? node.settings : null
  const note = ineffectiveConfigsWarning(values, (key) => whyIneffectiveOnBroker(key, broker))
  if (note !== null) node.telemetry.log('warn', 'config.ignored', note, { broker: name || 'all' })
}
