/** Warns of values that the cluster stores for topics and brokers, and that change nothing here. */
import { someOf } from '../../base/index.ts'
import type { Telemetry } from '../../io/index.ts'
import {
  configResourceTypes,
  noteOnIneffective,
  whyIneffectiveOnBroker,
  whyIneffectiveOnTopic,
} from '../../metadata/index.ts'
import type { BrokerSettings, MetadataDelta } from '../../metadata/index.ts'

interface Node {
  readonly id: number
  readonly settings: BrokerSettings
  readonly telemetry: Telemetry
}

type Change = Pick<MetadataDelta, 'before' | 'image' | 'configs'>

/** Logs the new values that concern this node. Topics with the same warning share a line. */
export function reportIneffectiveSettings({ before, image, configs }: Change, node: Node): void {
  const topicsByNote = new Map<string, string[]>()
  for (const { type, name } of configs) {
    const old = before.configs.of(type, name)
    const values = [...image.configs.of(type, name)].filter(([key, text]) => old.get(key) !== text)
    if (type === configResourceTypes.BROKER) reportBroker(name, values, node)
    if (type !== configResourceTypes.TOPIC) continue
    const note = noteOnIneffective(values, whyIneffectiveOnTopic)
    if (note === null) continue
    const topics = topicsByNote.get(note) ?? []
    topics.push(name)
    topicsByNote.set(note, topics)
  }
  for (const [note, topics] of topicsByNote) {
    node.telemetry.log('warn', 'config.ignored', `${note}, set on topic ${someOf(topics)}`)
  }
}

function reportBroker(name: string, values: Iterable<[string, string]>, node: Node): void {
  const isOwn = name === String(node.id)
  if (!isOwn && name !== '') return
  const broker = isOwn ? node.settings : null
  const note = noteOnIneffective(values, (key) => whyIneffectiveOnBroker(key, broker))
  if (note !== null) node.telemetry.log('warn', 'config.ignored', note, { broker: name || 'all' })
}
