/** Real metadata and settings for tests of the group machine. */
import { present, uuidFromBytes } from '#foundation/base'
import {
  applyRecords,
  BrokerSettings,
  configResourceTypes,
  emptyImage,
  metadataRecord,
} from '#kafka/metadata'
import type { MetadataImage, MetadataRecord } from '#kafka/metadata'

export class Cluster {
  image: MetadataImage = emptyImage
  settings: BrokerSettings
  readonly #names = new Map<string, string>()

  constructor(
    settings: Readonly<Record<string, string>> = {},
    topics: Readonly<Record<string, number>> = { t: 4 },
  ) {
    this.settings = new BrokerSettings(new Map(Object.entries(settings)))
    this.apply(metadataRecord('featureLevel', { name: 'group.version', featureLevel: 1 }))
    for (const [name, count] of Object.entries(topics)) this.grow(name, count)
  }

  apply(...records: readonly MetadataRecord[]): void {
    this.image = applyRecords(this.image, records)
  }

  /** Creates the topic, or adds partitions to it. */
  grow(name: string, count: number): void {
    const known = this.image.topics.byName(name)
    const topicId =
      known?.id ?? uuidFromBytes(Buffer.from(String(this.#names.size).padStart(16, '0')))
    this.#names.set(topicId, name)
    const from = known?.partitions.length ?? 0
    const partitions = Array.from({ length: count }, (_, index) =>
      metadataRecord('partition', {
        topicId,
        partitionId: from + index,
        replicas: [1],
        isr: [1],
        removingReplicas: [],
        addingReplicas: [],
      }),
    )
    this.apply(...(known ? [] : [metadataRecord('topic', { name, topicId })]), ...partitions)
  }

  remove(name: string): void {
    this.apply(metadataRecord('removeTopic', { topicId: this.idOf(name) }))
  }

  setForGroup(name: string, value: string): void {
    const resource = { resourceType: configResourceTypes.GROUP, resourceName: 'g' }
    this.apply(metadataRecord('config', { ...resource, name, value }))
  }

  idOf(name: string): string {
    return present(this.image.topics.byName(name), `The topic ${name} exists`).id
  }

  wordsOf(
    topics: Iterable<{ readonly topicId: string; readonly partitions: readonly number[] }>,
  ): string {
    return [...topics]
      .flatMap(({ topicId, partitions }) =>
        partitions.map((index) => `${this.#names.get(topicId)}${index}`),
      )
      .sort()
      .join(' ')
  }
}
