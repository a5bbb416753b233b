import { describe, expect, it } from 'vitest'
import type { Draft } from '#kafka/codec'
import { applyRecords, directoryIds, emptyImage, metadataRecord } from '#kafka/metadata'
import type { MetadataImage } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import type { MetadataResponse } from '#kafka/protocol'
import type { RequestContext } from '../handler.ts'
import type { Broker } from '../services.ts'
import { describeTopicPartitions } from './describe-topic-partitions.ts'
import { metadata } from './metadata.ts'

const TOPIC_ID = 'NmM1Zrg1QcSTPYwOwS5EFQ'

const image = applyRecords(emptyImage, [
  ...[1, 2].map((id) =>
    metadataRecord('registerBroker', {
      brokerId: id,
      incarnationId: 'bTIE0c12SJKpE9Kdr0FUAg',
      brokerEpoch: id,
      endPoints: [{ name: 'PLAINTEXT', host: `b${id}`, port: 9092, securityProtocol: 0 }],
      features: [],
      rack: null,
      fenced: false,
    }),
  ),
  metadataRecord('topic', { name: 't', topicId: TOPIC_ID }),
  ...[1, 2].map((leader) =>
    metadataRecord('partition', {
      partitionId: leader - 1,
      topicId: TOPIC_ID,
      replicas: [1, 2],
      isr: [1, 2],
      removingReplicas: [],
      addingReplicas: [],
      leader,
      leaderEpoch: 3,
      partitionEpoch: 5,
    }),
  ),
])

const fenced = applyRecords(image, [
  metadataRecord('brokerRegistrationChange', { brokerId: 2, brokerEpoch: 2, fenced: 1 }),
])

interface Situation {
  readonly lost?: readonly number[]
  readonly left?: readonly number[]
  readonly image?: MetadataImage
}

async function ask(situation: Situation): Promise<Draft<typeof MetadataResponse>> {
  const broker = {
    nodeId: 1,
    clusterId: 'cluster',
    image: () => situation.image ?? image,
    isUnreachable: (id: number) => situation.lost?.includes(id),
    wasRecentlyFenced: (id: number) => situation.left?.includes(id),
    settings: { autoCreateTopics: false },
  } as unknown as Broker
  const request = {
    topics: null,
    allowAutoTopicCreation: false,
    includeClusterAuthorizedOperations: false,
    includeTopicAuthorizedOperations: false,
  }
  const context = { session: { listenerName: 'PLAINTEXT' }, apiVersion: 12 } as RequestContext
  return metadata.handle(broker, request, context) as Promise<Draft<typeof MetadataResponse>>
}

async function leaders(lost: readonly number[]): Promise<unknown> {
  const { topics } = await ask({ lost })
  return topics[0]?.partitions.map(({ errorCode, leaderId }) => ({ errorCode, leaderId }))
}

describe('Metadata', () => {
  it('names the leaders', async () => {
    expect(await leaders([])).toEqual([
      { errorCode: 0, leaderId: 1 },
      { errorCode: 0, leaderId: 2 },
    ])
  })

  it('does not name a leader whose connection has just broken, although the metadata still lists it', async () => {
    expect(await leaders([2])).toEqual([
      { errorCode: 0, leaderId: 1 },
      { errorCode: errorCodes.LEADER_NOT_AVAILABLE, leaderId: -1 },
    ])
  })

  it('still lists a broker for a moment after it was fenced', async () => {
    const listed = async (left: readonly number[]): Promise<unknown> => {
      const { brokers } = await ask({ left, image: fenced })
      return brokers.map(({ nodeId }) => nodeId)
    }
    expect(await listed([2])).toEqual([1, 2])
    expect(await listed([])).toEqual([1])
  })
})

const GOOD_DIR = 'gggggggggggggggggggggg'

it.each([
  ['a working log dir', GOOD_DIR, []],
  ['a log dir that is not chosen yet', directoryIds.UNASSIGNED, []],
  ['a failed log dir', 'fffffffffffffffffffffg', [2]],
  ['a lost log dir', directoryIds.LOST, [2]],
])(
  'Metadata and DescribeTopicPartitions tell whether a replica on %s is offline',
  async (_what, directory, offlineReplicas) => {
    const changed = applyRecords(image, [
      metadataRecord('brokerRegistrationChange', {
        brokerId: 2,
        brokerEpoch: 2,
        logDirs: [GOOD_DIR],
      }),
      metadataRecord('partitionChange', {
        topicId: TOPIC_ID,
        partitionId: 0,
        directories: [directoryIds.MIGRATING, directory],
      }),
    ])
    const expected = { topics: [{ partitions: [{ offlineReplicas }, { offlineReplicas: [] }] }] }
    expect(await ask({ image: changed })).toMatchObject(expected)
    const broker = { image: () => changed, settings: { describedPartitionsMax: 9 } } as Broker
    const request = { topics: [], cursor: null, responsePartitionLimit: 9 }
    expect(describeTopicPartitions.handle(broker, request, {} as RequestContext)).toMatchObject(
      expected,
    )
  },
)
