/** A share group that does the same piece of work on each broker that opens its directory. */
import { randomUUID } from 'node:crypto'

import * as kafka from '#kafka/protocol'
import { checkError } from '#client'
import { expectEqual } from '../../clients/records.ts'
import type { TestClient } from '../../harness/client.ts'
import { eventually } from '../../harness/eventually.ts'
import { deadLetters } from './common.ts'
import { TOPIC } from './requests.ts'

const [ACCEPT, RELEASE, REJECT] = [1, 2, 3]

export class Queue {
  readonly #groupId: string
  /** Each record's value is its offset. */
  #end = 0
  readonly #rejected: number[] = []

  /** The group has a member, and dead letters. Nobody else writes to the topic. */
  constructor(groupId: string) {
    this.#groupId = groupId
  }

  /**
   * Writes three records, and releases, accepts and rejects one each. So the broker after this one
   * must deliver the first again, and must know that the two behind it are done.
   */
  async work(client: TestClient): Promise<void> {
    const first = this.#end
    for (; this.#end < first + 3; this.#end++) await client.mustWrite(TOPIC, String(this.#end))
    const again = first === 0 ? [] : [{ offset: first - 3, count: 2, type: ACCEPT }]
    const fresh = [RELEASE, ACCEPT, REJECT].map((type, at) => ({
      offset: first + at,
      count: 1,
      type,
    }))
    const due = [...again, ...fresh]

    const { topicId, leader } = await client.state(TOPIC)
    const node = await client.node(leader)
    const member = { groupId: this.#groupId, memberId: randomUUID() }
    const limits = {
      maxWaitMs: 200,
      minBytes: 1,
      maxRecords: 100,
      batchSize: 100,
      forgottenTopicsData: [],
    }
    const delivered: string[] = []
    let shareSessionEpoch = 0
    await eventually('the last record', async () => {
      const { errorCode, responses } = await node.send(
        kafka.ShareFetchRequest,
        kafka.ShareFetchResponse,
        {
          ...member,
          ...limits,
          shareSessionEpoch,
          topics: [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches: [] }] }],
        },
      )
      checkError(errorCode, 'fetch')
      shareSessionEpoch += 1
      const partition = responses[0]?.partitions[0]
      checkError(partition?.errorCode ?? 0, 'fetch the partition')
      for (const { firstOffset, lastOffset, deliveryCount } of partition?.acquiredRecords ?? []) {
        for (let at = firstOffset; at <= lastOffset; at++)
          delivered.push(`${at} × ${deliveryCount}`)
      }
      return delivered.some((one) => one.startsWith(`${this.#end - 1} `)) || undefined
    })
    expectEqual(
      'deliveries',
      delivered.toSorted(),
      due.map(({ offset, count }) => `${offset} × ${count}`).toSorted(),
    )

    const acknowledgementBatches = due.map(({ offset, type }) => ({
      firstOffset: offset,
      lastOffset: offset,
      acknowledgeTypes: [type],
    }))
    const { errorCode, responses } = await node.send(
      kafka.ShareAcknowledgeRequest,
      kafka.ShareAcknowledgeResponse,
      {
        ...member,
        shareSessionEpoch,
        topics: [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches }] }],
      },
    )
    checkError(errorCode || (responses[0]?.partitions[0]?.errorCode ?? -1), 'acknowledge')
    this.#rejected.push(first + 2)
    await eventually('the dead letters', () => this.#expectDeadLetters(client))
  }

  /** Both brokers write the same letters. One may be there twice. */
  async #expectDeadLetters(client: TestClient): Promise<true> {
    const found = (await deadLetters(client)).map(({ value, headers }) =>
      [value, ...headers].join(' '),
    )
    const wanted = this.#rejected.map((offset) => {
      const facts = [
        `topic=${TOPIC}`,
        'partition=0',
        `offset=${offset}`,
        `group=${this.#groupId}`,
        'delivery.count=1',
        'message=Offset rejected by client.',
      ]
      return [offset, ...facts.map((fact) => `__dlq.errors.${fact}`)].join(' ')
    })
    expectEqual('dead letters', [...new Set(found)], wanted)
    return true
  }
}
