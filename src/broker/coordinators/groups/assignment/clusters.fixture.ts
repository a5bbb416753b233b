import { randomUuid, ZERO_UUID } from '#foundation/base'
import type { Prng } from '#foundation/base'
import { metadataRecord } from '#kafka/metadata'
import type { MetadataRecord } from '#kafka/metadata'

/**
 * The metadata log of a random cluster. The sizes reach each of the ways in which XXH3 treats an
 * input. Broker 5 has replicas, but is not registered.
 */
export function randomLog(random: Prng): MetadataRecord[] {
  const brokers = [1, 2, 3, 4].map((brokerId) =>
    metadataRecord('registerBroker', {
      brokerId,
      brokerEpoch: 1,
      incarnationId: ZERO_UUID,
      endPoints: [],
      features: [],
      rack: random.pick([null, '', 'a', 'B', 'eu-west-1c', 'zürich', '\u{1F30A}', '\uFF5E']),
    }),
  )
  const topicCount = random.pick([0, 1, 2, random.int(3, 40)])
  const topics = Array.from({ length: topicCount }, (_, index) => {
    const topicId = randomUuid((size) => random.bytes(size))
    const name = `${random.bytes(random.int(0, 20)).toString('base64url')}.${index}`
    const length = random.int(1, topicCount <= 2 ? random.pick([3, 200]) : 6)
    const partitions = Array.from({ length }, (_one, partitionId) => {
      const first = random.int(0, 4)
      const replicas = [0, 2, 1].slice(random.int(0, 2)).map((at) => 1 + ((first + at) % 5))
      const directories = replicas.map(() => ZERO_UUID)
      const moves = { addingReplicas: [], removingReplicas: [] }
      const state = { isr: replicas, leader: -1, leaderEpoch: 0, partitionEpoch: 0 }
      return metadataRecord('partition', {
        topicId,
        partitionId,
        replicas,
        directories,
        ...moves,
        ...state,
      })
    })
    return [metadataRecord('topic', { name, topicId }), ...partitions]
  })
  return [...brokers, ...topics.flat()]
}
