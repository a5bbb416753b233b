import { describe, expect, it, vi } from 'vitest'
import { applyRecords } from '#kafka/metadata'
import type { MetadataImage } from '#kafka/metadata'
import { errorName } from '#kafka/protocol'
import type { CreateTopicsRequest, CreateTopicsResponse } from '#kafka/protocol'
import type { ControllerContext, Decision, RequestOf, ResponseOf } from '../decision.ts'
import { brokerRecord, clusterOf, contextOf, directoryOf, withTopic } from '../images.fixture.ts'
import { createTopics } from './create-topics.ts'

type Request = RequestOf<typeof CreateTopicsRequest>
type Topic = Partial<Request['topics'][number]> & { readonly name: string }
type Response = ResponseOf<typeof CreateTopicsResponse>

const TOPIC_ID = '9iiqe6m8TGGSiCMo2GYFLw'

function requestOf(topics: readonly Topic[], validateOnly = false): Request {
  return {
    topics: topics.map((topic) => ({
      numPartitions: -1,
      replicationFactor: -1,
      assignments: [],
      configs: [],
      ...topic,
    })),
    timeoutMs: 1000,
    validateOnly,
  }
}

function create(
  image: MetadataImage,
  topics: readonly Topic[],
  context: ControllerContext = contextOf(),
): Decision<Response> {
  return createTopics(image, requestOf(topics), context)
}

describe('a topic without a replication factor', () => {
  const replicasOn = (image: MetadataImage) => {
    const { records } = create(image, [{ name: 'a' }])
    return applyRecords(image, records).topics.byName('a')?.partitions[0]
  }

  it('gets a replica on each broker, up to three', () => {
    expect([1, 2, 3, 5].map((it) => replicasOn(clusterOf(it))?.replicas.length)).toEqual([
      1, 2, 3, 3,
    ])
  })

  it('gets one on a broker that shuts down, but none on a cordoned one', () => {
    const stopping = applyRecords(clusterOf(2), [brokerRecord(3, { inControlledShutdown: true })])
    expect(replicasOn(stopping)?.replicas).toHaveLength(3)
    expect(replicasOn(stopping)?.isr.toSorted((a, b) => a - b)).toEqual([1, 2])
    const cordon = brokerRecord(3, { cordonedLogDirs: [directoryOf(3)] })
    expect(replicasOn(applyRecords(clusterOf(2), [cordon]))?.replicas).toHaveLength(2)
  })
})

/** `NONE` or the name of the error, by topic. */
function outcomes(decision: Decision<Response>): Record<string, string> {
  const entries = decision.response.topics.map(({ name, errorCode }) => [
    name,
    errorName(errorCode),
  ])
  return Object.fromEntries(entries) as Record<string, string>
}

function outcomeOf(image: MetadataImage, topic: Topic, context = contextOf()): string {
  const decision = create(image, [topic], context)
  expect(decision.records).toEqual([])
  return outcomes(decision)[topic.name] ?? 'missing'
}

describe('createTopics', () => {
  it('writes the topic, then its configuration, then its partitions', () => {
    const configs = [{ name: 'retention.ms', value: '1000' }]
    const image = clusterOf(1)
    const topic = { name: 'orders', numPartitions: 2, replicationFactor: 1, configs }
    const { records, response } = create(image, [topic])
    expect(records.map(({ type }) => type)).toEqual(['topic', 'config', 'partition', 'partition'])
    const answer = response.topics[0]
    const after = applyRecords(image, records)
    expect(after.topics.byName('orders')?.id).toBe(answer?.topicId)
    expect(after.configs.ofTopic('orders')).toEqual(new Map([['retention.ms', '1000']]))
    expect(after.topics.byName('orders')?.partitions[1]).toMatchObject({
      replicas: [1],
      directories: [directoryOf(1)],
      isr: [1],
      leader: 1,
      leaderEpoch: 0,
      partitionEpoch: 0,
      leaderRecovering: false,
    })
  })

  it('answers with what the topic has now', () => {
    const configs = [{ name: 'cleanup.policy', value: 'compact' }]
    const { response } = create(clusterOf(1), [{ name: 'orders', numPartitions: 3, configs }])
    const answer = response.topics[0]
    expect(answer).toMatchObject({ errorCode: 0, numPartitions: 3, replicationFactor: 1 })
    const names = answer?.configs?.map(({ name }) => name) ?? []
    expect(names).toEqual(names.toSorted())
    expect(answer?.configs?.find(({ name }) => name === 'cleanup.policy')).toEqual({
      name: 'cleanup.policy',
      value: 'compact',
      readOnly: false,
      configSource: 1,
      isSensitive: false,
    })
  })

  it('takes partitions and replication factor from the broker where they are left open', () => {
    const context = contextOf({ 'num.partitions': '4', 'default.replication.factor': '2' })
    const { response } = create(clusterOf(3), [{ name: 'orders' }], context)
    expect(response.topics[0]).toMatchObject({ numPartitions: 4, replicationFactor: 2 })
  })

  it.each([
    ['', 'INVALID_TOPIC_EXCEPTION'],
    ['.', 'INVALID_TOPIC_EXCEPTION'],
    ['..', 'INVALID_TOPIC_EXCEPTION'],
    ['a/b', 'INVALID_TOPIC_EXCEPTION'],
    ['ä', 'INVALID_TOPIC_EXCEPTION'],
    ['a\n', 'INVALID_TOPIC_EXCEPTION'],
    ['x'.repeat(250), 'INVALID_TOPIC_EXCEPTION'],
    ['__cluster_metadata', 'INVALID_REQUEST'],
    ['taken.name', 'TOPIC_ALREADY_EXISTS'],
    ['taken_name', 'INVALID_TOPIC_EXCEPTION'],
  ])('refuses the name %j', (name, error) => {
    const image = withTopic(clusterOf(1), 'taken.name', TOPIC_ID, [{}])
    expect(outcomeOf(image, { name })).toBe(error)
  })

  it('takes names of 249 characters and of every legal kind', () => {
    const image = withTopic(clusterOf(1), 'taken.name', TOPIC_ID, [{}])
    for (const name of ['x'.repeat(249), 'a.B_c-9', '...', 'taken-name']) {
      expect(outcomes(create(image, [{ name }]))).toEqual({ [name]: 'NONE' })
    }
  })

  it.each([
    [{ numPartitions: 0 }, 'INVALID_PARTITIONS'],
    [{ numPartitions: -2 }, 'INVALID_PARTITIONS'],
    [{ replicationFactor: 0 }, 'INVALID_REPLICATION_FACTOR'],
    [{ replicationFactor: -2 }, 'INVALID_REPLICATION_FACTOR'],
    [{ replicationFactor: 4 }, 'INVALID_REPLICATION_FACTOR'],
    [{ numPartitions: 10_001 }, 'POLICY_VIOLATION'],
    [{ configs: [{ name: 'retention.ms', value: 'x' }] }, 'INVALID_CONFIG'],
    [{ configs: [{ name: 'retention.ms', value: null }] }, 'INVALID_CONFIG'],
    [{ configs: [{ name: 'no.such.key', value: '1' }] }, 'INVALID_CONFIG'],
  ])('refuses %j', (wanted, error) => {
    expect(outcomeOf(clusterOf(3), { name: 'orders', ...wanted })).toBe(error)
  })

  it('counts the partitions of all topics of a request against the limit', () => {
    const decision = create(clusterOf(1), [
      { name: 'a', numPartitions: 9_999 },
      { name: 'b', numPartitions: 2 },
      { name: 'c', numPartitions: 1 },
    ])
    expect(outcomes(decision)).toEqual({ a: 'NONE', b: 'POLICY_VIOLATION', c: 'NONE' })
  })

  it('refuses one topic without keeping the others, and a name that comes twice', () => {
    const decision = create(clusterOf(1), [
      { name: 'good' },
      { name: 'twice' },
      { name: 'bad/name' },
      { name: 'twice' },
    ])
    expect(outcomes(decision)).toEqual({
      good: 'NONE',
      twice: 'INVALID_REQUEST',
      'bad/name': 'INVALID_TOPIC_EXCEPTION',
    })
    expect(decision.response.topics).toHaveLength(3)
    expect(decision.records).toHaveLength(2)
  })

  it('writes nothing with validateOnly', () => {
    const { records, response } = createTopics(
      clusterOf(1),
      requestOf([{ name: 'orders' }, { name: 'a/b' }], true),
      contextOf(),
    )
    expect(records).toEqual([])
    expect(response.topics.map(({ errorCode }) => errorName(errorCode))).toEqual([
      'NONE',
      'INVALID_TOPIC_EXCEPTION',
    ])
  })

  it('places nothing on a cluster whose brokers are fenced or leaving', () => {
    const leaving = brokerRecord(1, { inControlledShutdown: true })
    const image = applyRecords(clusterOf(2), [leaving, brokerRecord(2, { fenced: true })])
    expect(outcomeOf(image, { name: 'orders' })).toBe('INVALID_REPLICATION_FACTOR')
  })
})

describe('placement', () => {
  /** Which brokers get a replica of ten partitions. */
  const usedWith = (change: Parameters<typeof brokerRecord>[1], replicationFactor = 1) => {
    const image = applyRecords(clusterOf(3), [brokerRecord(3, change)])
    const topic = { name: 'spread', numPartitions: 10, replicationFactor }
    const { records } = create(image, [topic])
    const { topics } = applyRecords(image, records)
    const used = topics.byName('spread')?.partitions.flatMap(({ replicas }) => replicas)
    return [...new Set(used)].sort((a, b) => a - b)
  }

  it('leaves out brokers that are leaving, or whose directories are all cordoned', () => {
    const logDirs = [directoryOf(3), directoryOf(93)]
    expect(usedWith({})).toEqual([1, 2, 3])
    expect(usedWith({ inControlledShutdown: true })).toEqual([1, 2])
    expect(usedWith({ logDirs, cordonedLogDirs: logDirs })).toEqual([1, 2])
    expect(usedWith({ logDirs, cordonedLogDirs: logDirs.slice(1) })).toEqual([1, 2, 3])
  })

  it('counts on fenced brokers to come back, but not as leaders', () => {
    expect(usedWith({ fenced: true })).toEqual([1, 2])
    expect(usedWith({ fenced: true }, 3)).toEqual([1, 2, 3])
  })
})

describe('manual assignments', () => {
  function assign(...lists: ReadonlyArray<readonly [number, readonly number[]]>): Topic {
    const assignments = lists.map(([partitionIndex, brokerIds]) => {
      return { partitionIndex, brokerIds: [...brokerIds] }
    })
    return { name: 'orders', assignments }
  }

  it('are kept as they are, in any order; only active replicas are in sync', () => {
    const image = applyRecords(clusterOf(3), [brokerRecord(3, { fenced: true })])
    const { records } = create(image, [assign([1, [3, 2]], [0, [2, 1]])])
    const { partitions } = applyRecords(image, records).topics.byName('orders') ?? {}
    expect(partitions?.map(({ replicas, isr, leader }) => [replicas, isr, leader])).toEqual([
      [[2, 1], [2, 1], 2],
      [[3, 2], [2], 2],
    ])
  })

  it.each([
    ['an empty list', assign([0, []])],
    ['an unknown broker', assign([0, [9]])],
    ['a broker twice', assign([0, [1, 1]])],
    ['lists of different lengths', assign([0, [1, 2]], [1, [1]])],
    ['a missing partition', assign([0, [1]], [2, [1]])],
    ['a partition twice', assign([0, [1]], [0, [2]])],
    ['a negative partition', assign([-1, [1]])],
    ['only fenced brokers', assign([0, [3]])],
  ])('are refused with %s', (_what, topic) => {
    const image = applyRecords(clusterOf(3), [brokerRecord(3, { fenced: true })])
    expect(outcomeOf(image, topic)).toBe('INVALID_REPLICA_ASSIGNMENT')
  })

  it('are refused beside a number of partitions or a replication factor', () => {
    for (const more of [{ numPartitions: 1 }, { replicationFactor: 1 }]) {
      expect(outcomeOf(clusterOf(1), { ...assign([0, [1]]), ...more })).toBe('INVALID_REQUEST')
    }
  })
})

describe('names that differ only in letter case', () => {
  const names = ['orders', 'Orders', 'tea', 'TEA', '__Consumer_Offsets', '__consumer_offsets']
  const answersWhere = (ignoresCase: boolean) => {
    const image = applyRecords(clusterOf(1), create(clusterOf(1), [{ name: 'orders' }]).records)
    const topics = names.slice(1).map((name) => ({ name }))
    return create(image, topics, { ...contextOf(), ignoresCase }).response.topics
  }

  it('are different topics on a file system that tells them apart', () => {
    expect(answersWhere(false).filter(({ errorCode }) => errorCode !== 0)).toEqual([])
  })

  it('are refused elsewhere, also within one request and for the internal topics', () => {
    const refused = answersWhere(true).filter(({ errorCode }) => errorCode !== 0)
    expect(refused.map(({ name }) => name)).toEqual(['Orders', 'TEA', '__Consumer_Offsets'])
    expect(refused[0]?.errorMessage).toMatch(/'Orders' collides with topic 'orders'.*lower case/)
  })
})

describe('max.cluster.partitions', () => {
  const image = withTopic(clusterOf(1), 'old', TOPIC_ID, [{}, {}, {}])
  const limited = (max: number) => contextOf({ 'max.cluster.partitions': String(max) })

  it('takes the topics that fit, and names the limit to the others', () => {
    const manual = [0, 1].map((partitionIndex) => ({ partitionIndex, brokerIds: [1] }))
    const topics = [
      { name: 'a' },
      { name: 'b', numPartitions: 2 },
      { name: 'c', assignments: manual },
      { name: 'd' },
    ]
    const decision = create(image, topics, limited(5))
    const refused = 'POLICY_VIOLATION'
    expect(outcomes(decision)).toEqual({ a: 'NONE', b: refused, c: refused, d: 'NONE' })
    expect(decision.response.topics[1]?.errorMessage).toContain(
      'the cluster has 4, and max.cluster.partitions allows 5',
    )
  })

  it("neither refuses nor counts the coordinators' topics", () => {
    const decision = create(image, [{ name: '__consumer_offsets', numPartitions: 50 }], limited(2))
    expect(outcomes(decision)).toEqual({ __consumer_offsets: 'NONE' })
    const withOffsets = applyRecords(image, decision.records)
    expect(outcomes(create(withOffsets, [{ name: 'a' }], limited(4)))).toEqual({ a: 'NONE' })
  })
})

describe('a request with many topics', () => {
  it('visits the existing topics once', () => {
    const image = withTopic(clusterOf(1), 't_1', TOPIC_ID, [{}])
    const visits = vi.spyOn(image.topics, Symbol.iterator as never)
    const decision = create(image, [{ name: 't.0' }, { name: 't.1' }, { name: 't.2' }])
    expect(Object.values(outcomes(decision))).toEqual(['NONE', 'INVALID_TOPIC_EXCEPTION', 'NONE'])
    expect(visits).toHaveBeenCalledTimes(1)
  })

  it('describes equal configurations once', () => {
    const configs = [{ name: 'retention.ms', value: '1000' }]
    const topics = [{ name: 'a' }, { name: 'b', configs }, { name: 'c' }]
    const [a, b, c] = create(clusterOf(1), topics).response.topics
    expect(c?.configs).toBe(a?.configs)
    expect(b?.configs).toContainEqual(expect.objectContaining(configs[0]))
  })
})

it("refuses to hide a coordinator's topic by the mark of a restore", () => {
  const configs = [{ name: 'highwater.restoring', value: 'a/b/1' }]
  expect(outcomeOf(clusterOf(3), { name: '__transaction_state', configs })).toBe('INVALID_CONFIG')
})
