/** The producers without transactions, and the group that commits offsets. */
import * as kafka from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import { expectOneOf } from '../cluster/transactions/requests.ts'
import { groupShard } from '../cluster/transactions/router.ts'
import type { Router } from '../cluster/transactions/router.ts'
import type { User } from './scene.ts'
import { READERS, STORE, TABLE } from './shadow.ts'
import type { Act, LogShadow, Write } from './shadow.ts'

/** The table has keys that change all the time, and keys that stay as they are for long. */
const HOT_KEYS = 2
const COLD_KEYS = 14
/** So that a compacted log's copy grows until the archiver refreshes it. */
const PADDING = [{ key: 'padding', value: Buffer.alloc(5_000) }]

/** Writes one partition, one batch after another. */
export class Writer {
  readonly #user: User
  readonly #log: LogShadow
  #producerId = -1
  #sentCount = 0

  constructor(user: User, log: LogShadow) {
    this.#user = user
    this.#log = log
  }

  /** Resolves with the offset after the batch, once it is acknowledged. */
  async write(): Promise<number> {
    const user = this.#user
    const log = this.#log
    if (!log.mayRepeat && this.#producerId < 0) {
      this.#producerId = await newProducerId(user)
      user.scene.shadow.producerIds.add(this.#producerId)
    }
    const sender = { producerId: this.#producerId, producerEpoch: 0, baseSequence: this.#sentCount }
    const act = user.begin()
    const writes = Array.from({ length: user.prng.int(1, 3) }, () => this.#draw(act))
    const records = buildBatch(
      writes.map(({ key, value }) => ({
        key: Buffer.from(key),
        value: value === null ? null : Buffer.from(value),
        headers: user.prng.chance(0.1) ? PADDING : [],
      })),
      { ...(log.mayRepeat ? {} : sender), timestampMs: act.sentMs },
    )
    const topicData = [{ topicId: log.topicId, partitionData: [{ index: log.partition, records }] }]
    const { errorCode, baseOffset } = await user.perform(act, () =>
      user.send({
        to: log,
        api: [kafka.ProduceRequest, kafka.ProduceResponse],
        version: 13,
        request: { acks: -1, timeoutMs: 5_000, topicData },
        pick: ({ responses }) => responses[0]?.partitionResponses[0],
      }),
    )
    expectOneOf('Produce', errorCode)
    for (const [index, write] of writes.entries()) log.acked.set(baseOffset + index, write)
    return baseOffset + writes.length
  }

  #draw(act: Act): Write {
    const { prng } = this.#user
    const log = this.#log
    const key = `key ${prng.int(1, prng.pick([HOT_KEYS, HOT_KEYS + COLD_KEYS]))}`
    const value = `${log.name}#${this.#sentCount++}`
    const write = { act, key, value: log.topic === TABLE && prng.chance(0.3) ? null : value }
    log.sent.set(write.value, write)
    return write
  }
}

/** Writes until the run is over. */
export async function keepWriting(user: User, log: LogShadow, pauseMsMax: number): Promise<void> {
  const writer = new Writer(user, log)
  while (!user.scene.isOver) {
    await writer.write()
    await user.pause(0, pauseMsMax)
  }
}

/**
 * The same, and the group commits the end of each batch at once, as a consumer that keeps up. A
 * store, if there is one, notes it first.
 */
export async function keepCommitting(
  user: User,
  log: LogShadow,
  pauseMsMax: number,
): Promise<void> {
  const { shadow } = user.scene
  const writer = new Writer(user, log)
  const storeLog = shadow.logs.find(({ topic }) => topic === STORE)
  const store = storeLog && new Writer(user, storeLog)
  while (!user.scene.isOver) {
    const offset = await writer.write()
    if (store) shadow.references.set(await store.write(), offset)
    const act = user.begin()
    shadow.commitsOf(READERS).push({ act, offset })
    const partitions = [
      { partitionIndex: log.partition, committedOffset: offset, committedMetadata: '' },
    ]
    const { errorCode } = await user.perform(act, () =>
      user.send({
        to: groupShard(READERS),
        api: [kafka.OffsetCommitRequest, kafka.OffsetCommitResponse],
        version: 8,
        request: {
          groupId: READERS,
          generationIdOrMemberEpoch: -1,
          memberId: '',
          topics: [{ name: log.topic, partitions }],
        },
        pick: ({ topics }) => topics[0]?.partitions[0],
      }),
    )
    expectOneOf('OffsetCommit', errorCode)
    await user.pause(0, pauseMsMax)
  }
}

export async function newProducerId(router: Router): Promise<number> {
  const { errorCode, producerId } = await router.send({
    to: null,
    api: [kafka.InitProducerIdRequest, kafka.InitProducerIdResponse],
    version: 5,
    request: { transactionalId: null, transactionTimeoutMs: 0 },
    pick: (whole) => whole,
  })
  expectOneOf('InitProducerId', errorCode)
  return producerId
}
