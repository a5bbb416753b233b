/**
 * A member's share session with one node (KIP-932). As in Java's client, a session ends with any
 * error of a whole request, and what was fetched in it can then no longer be acknowledged.
 */
import type { Uuid } from '#foundation/base'
import type { Decoded } from '#kafka/codec'
import * as kafka from '#kafka/protocol'
import { isControl, readRecords, wholeBatches } from '#kafka/records'
import { isTrouble } from '../../cluster/operation.ts'
import { expectOneOf } from '../../cluster/transactions/requests.ts'
import { Violation } from '../../violation.ts'
import { LEASE_SHARE } from '../consumer/owners.ts'
import { byTopic, keyOf, partitionOf, REQUEST_MS, SHARE_GROUP } from '../scene.ts'
import type { Api, Caller } from '../scene.ts'
import { without } from '../sets.ts'
import { ACKNOWLEDGE, describe } from './jobs.ts'
import type { Delivery, Jobs, Verdict } from './jobs.ts'

const { errorCodes } = kafka
type Fetched = Decoded<typeof kafka.ShareFetchResponse>['responses'][number]['partitions'][number]
interface Answer<Partition> {
  readonly errorCode: number
  readonly responses: readonly { topicId: Uuid; partitions: readonly Partition[] }[]
}

const CLOSE = -1
const LOST_ANSWER_CHANCE = 0.02

/** An offset that is locked for the member. One without a record is a gap. */
export interface Held {
  readonly key: string
  readonly offset: number
  readonly delivery: Delivery | null
}

export type Verdicts = ReadonlyMap<Held, Verdict>

export class Session {
  readonly held = new Set<Held>()
  /** The last request met an error that says to look for the leaders again. */
  isMisled = false
  /** It was dropped, and has not been closed in order since. */
  mayHaveInherited = false
  readonly #caller: Caller
  readonly #jobs: Jobs
  readonly #nodeId: number
  readonly #self: { readonly groupId: string; readonly memberId: string }
  #epoch = 0
  #keys: ReadonlySet<string> = new Set()

  constructor(caller: Caller, jobs: Jobs, nodeId: number, memberId: string) {
    this.#caller = caller
    this.#jobs = jobs
    this.#nodeId = nodeId
    this.#self = { groupId: SHARE_GROUP, memberId }
  }

  get isOpen(): boolean {
    return this.#epoch > 0
  }

  /** Fetches from these partitions and acknowledges in the same request. Resolves with its success. */
  async fetch(
    wanted: ReadonlySet<string>,
    verdicts: Verdicts,
    maxWaitMs: number,
  ): Promise<boolean> {
    const { prng, scene, nowMs: askedMs } = this.#caller
    const acknowledged = new Set([...verdicts.keys()].map(({ key }) => key))
    // A partition that a request names joins the session.
    const keys = new Set([...wanted, ...acknowledged])
    const forgottenTopicsData = byTopic(without(this.#keys, keys)).map(({ topic, partitions }) => ({
      topicId: scene.idOf(topic),
      partitions,
    }))
    const maxRecords = prng.pick([1, 3, 10, 500])
    const tenures = new Map([...keys].map((key) => [key, this.#tenureOf(key)]))
    const answers = await this.#exchange(
      [kafka.ShareFetchRequest, kafka.ShareFetchResponse],
      {
        ...this.#self,
        shareSessionEpoch: this.#epoch,
        maxWaitMs,
        minBytes: 1,
        maxRecords,
        batchSize: maxRecords,
        shareAcquireMode: prng.int(0, 1),
        topics: this.#topics(new Set([...without(keys, this.#keys), ...acknowledged]), verdicts),
        forgottenTopicsData,
      },
      verdicts,
      keys,
    )
    if (answers === null) return false
    this.#keys = keys
    this.#acknowledged(verdicts, (key) => answers.get(key)?.acknowledgeErrorCode, askedMs)
    for (const [key, fetched] of answers) {
      const tenure = this.#tenureOf(key)
      this.#receive(key, fetched, askedMs, tenure === tenures.get(key) ? tenure : null)
    }
    // The checkers have seen the answer, but the member has not.
    if (this.#caller.dares(LOST_ANSWER_CHANCE)) this.drop()
    return !this.isMisled
  }

  async acknowledge(verdicts: Verdicts, { closes = false } = {}): Promise<void> {
    const askedMs = this.#caller.nowMs
    const request = {
      ...this.#self,
      shareSessionEpoch: closes ? CLOSE : this.#epoch,
      isRenewAck: [...verdicts.values()].includes('renew'),
      topics: this.#topics(new Set([...verdicts.keys()].map(({ key }) => key)), verdicts),
    }
    const api = [kafka.ShareAcknowledgeRequest, kafka.ShareAcknowledgeResponse] as const
    const answers = await this.#exchange(api, request, verdicts, [])
    if (answers === null) return
    this.#acknowledged(verdicts, (key) => answers.get(key)?.errorCode, askedMs)
    if (!closes) return
    this.mayHaveInherited = false
    this.#forget()
  }

  /** Ends the session by closing its connection. */
  drop(): void {
    this.#caller.client.disconnect(this.#nodeId)
    this.mayHaveInherited = true
    this.#forget()
  }

  #forget(): void {
    this.#epoch = 0
    this.#keys = new Set()
    this.held.clear()
  }

  /** Resolves with the answer for each partition, or null if the session has ended. */
  async #exchange<Q, P extends { readonly partitionIndex: number }>(
    api: Api<Q, Answer<P>>,
    request: NoInfer<Q>,
    verdicts: Verdicts,
    fetchedKeys: Iterable<string>,
  ): Promise<Map<string, P> | null> {
    const caller = this.#caller
    const askedMs = caller.nowMs
    for (const [held, verdict] of verdicts) {
      caller.note(`${verdict} ${held.key}@${held.offset} at node ${this.#nodeId}`)
      if (verdict === 'renew') continue
      this.held.delete(held)
      if (held.delivery !== null) held.delivery.verdict = verdict
    }
    const reply = await caller.client.send(this.#nodeId, ...api, request)
    const errorCode = reply.kind === 'answer' ? reply.answer.errorCode : null
    this.isMisled = errorCode !== 0
    if (reply.kind === 'answer' && errorCode === 0) {
      this.#epoch += 1
      return new Map(
        reply.answer.responses.flatMap(({ topicId, partitions }) => {
          const topic = caller.scene.nameOf(topicId) ?? topicId
          return partitions.map((one) => [keyOf({ topic, partition: one.partitionIndex }), one])
        }),
      )
    }
    caller.note(`${api[0].name} at node ${this.#nodeId} gets ${errorCode ?? 'no answer'}`)
    if (errorCode !== null && !isTrouble(errorCode)) {
      expectOneOf(api[0].name, errorCode, errorCodes.SHARE_SESSION_NOT_FOUND)
    }
    // A request that has timed out may still arrive.
    const endMs = caller.nowMs - askedMs >= REQUEST_MS ? Infinity : caller.nowMs
    if (reply.kind === 'unsure')
      for (const key of fetchedKeys) this.#jobs.fetchedBlindly(key, endMs)
    this.drop()
    return null
  }

  /** Neighbouring offsets share a range, with one type if they all have the same. */
  #topics(keys: ReadonlySet<string>, verdicts: Verdicts) {
    const sorted = [...verdicts].sort(([a], [b]) => a.offset - b.offset)
    const rangesOf = (key: string) => {
      const ranges: { firstOffset: number; lastOffset: number; acknowledgeTypes: number[] }[] = []
      for (const [{ offset }, verdict] of sorted.filter(([held]) => held.key === key)) {
        const last = ranges.at(-1)
        const range = last?.lastOffset === offset - 1 ? last : undefined
        if (range === undefined) {
          const acknowledgeTypes = [ACKNOWLEDGE[verdict]]
          ranges.push({ firstOffset: offset, lastOffset: offset, acknowledgeTypes })
        } else
          range.lastOffset =
            range.firstOffset + range.acknowledgeTypes.push(ACKNOWLEDGE[verdict]) - 1
      }
      for (const { acknowledgeTypes: types } of ranges)
        if (new Set(types).size === 1) types.length = 1
      return ranges
    }
    return byTopic(keys).map(({ topic, partitions }) => ({
      topicId: this.#caller.scene.idOf(topic),
      partitions: partitions.map((partition) => ({
        partitionIndex: partition,
        acknowledgementBatches: rangesOf(keyOf({ topic, partition })),
      })),
    }))
  }

  #acknowledged(verdicts: Verdicts, codeOf: (key: string) => number | undefined, askedMs: number) {
    const { scene, nowMs } = this.#caller
    for (const [key, entries] of Map.groupBy(verdicts, ([held]) => held.key)) {
      const errorCode = codeOf(key)
      if (errorCode === undefined) throw new Violation('unclear error', `${key} has no answer`)
      this.#caller.note(`the acknowledgements for ${key} get ${errorCode}`)
      if (isTrouble(errorCode)) this.isMisled = true
      else expectOneOf('An acknowledgement', errorCode, errorCodes.INVALID_RECORD_STATE)
      const isLocked = ([{ delivery }]: (typeof entries)[number]): boolean =>
        delivery !== null && delivery.lockEndMs > nowMs && this.#lasts(delivery)
      const isRefused = errorCode === errorCodes.INVALID_RECORD_STATE
      if (isRefused && entries.every(isLocked) && !this.#isReplaced(key)) {
        throw new Violation('lock lost', `${key}@${entries[0]?.[0].offset} cannot be acknowledged`)
      }
      for (const entry of entries) {
        const [held, verdict] = entry
        const { delivery } = held
        if (errorCode !== 0) this.held.delete(held)
        if (delivery === null || errorCode !== 0) continue
        scene.count(`${verdict}s`)
        if (verdict === 'renew') {
          if (isLocked(entry)) delivery.lockEndMs = this.#lockEndMs(askedMs)
          continue
        }
        delivery.storedMs = nowMs
        // The leader has ended the lock at some time after the member asked for that.
        delivery.lockEndMs = Math.min(delivery.lockEndMs, askedMs)
        this.#jobs.checkLock(delivery)
      }
    }
  }

  #receive(key: string, fetched: Fetched, askedMs: number, tenure: string | null): void {
    const { nowMs: answeredMs, client } = this.#caller
    if (fetched.errorCode !== 0) {
      this.#caller.note(`${key} at node ${this.#nodeId} gets ${fetched.errorCode}`)
      if (!isTrouble(fetched.errorCode)) expectOneOf(`ShareFetch of ${key}`, fetched.errorCode)
      this.#jobs.fetchedBlindly(key, answeredMs)
      this.isMisled = true
    }
    const values = new Map<number, string>()
    for (const header of wholeBatches(fetched.records)) {
      if (isControl(header)) continue
      for (const one of readRecords(fetched.records, header))
        values.set(one.offset, String(one.value))
    }
    const lock = { tenure, askedMs, answeredMs, lockEndMs: this.#lockEndMs(askedMs) }
    const open = { member: client.process.name, verdict: null, storedMs: Infinity }
    for (const { firstOffset, lastOffset, deliveryCount: count } of fetched.acquiredRecords) {
      for (let offset = firstOffset; offset <= lastOffset; offset++) {
        const value = values.get(offset)
        const job = value === undefined ? null : this.#jobs.find(key, value)
        const delivery = job && { job, offset, count, ...lock, ...open }
        for (const old of this.held)
          if (old.key === key && old.offset === offset) this.held.delete(old)
        this.held.add({ key, offset, delivery })
        if (delivery !== null) this.#note(delivery)
      }
    }
  }

  #note(delivery: Delivery): void {
    const { scene } = this.#caller
    const last = delivery.job.deliveries.at(-1)
    this.#caller.note(describe(delivery))
    scene.count('deliveries')
    if (last !== undefined) scene.count('redeliveries')
    if (last !== undefined && last.tenure !== delivery.tenure)
      scene.count('redeliveries after a failover')
    this.#jobs.delivered(delivery)
  }

  #lockEndMs(askedMs: number): number {
    return askedMs + this.#caller.scene.profile.shares.lockMs * LEASE_SHARE
  }

  /** The leader that made this delivery still leads. */
  #lasts({ tenure, job }: Delivery): boolean {
    return tenure !== null && tenure === this.#tenureOf(job.key)
  }

  /** A leader that does not know this yet still drops its locks when the share coordinator fences it. */
  #isReplaced(key: string): boolean {
    const epochAt = (id: number): number => this.#replicaAt(id, key)?.leaderEpoch ?? -1
    return this.#caller.scene.cluster.nodes.some(({ id }) => epochAt(id) > epochAt(this.#nodeId))
  }

  /** No answer says which leadership it comes from, so the checkers look into the node. */
  #tenureOf(key: string): string | null {
    const replica = this.#replicaAt(this.#nodeId, key)
    if (replica === undefined || replica.leader === null) return null
    const starts = this.#caller.scene.cluster.node(this.#nodeId)?.starts
    return `node ${this.#nodeId}.${starts} in epoch ${replica.leaderEpoch}`
  }

  #replicaAt(nodeId: number, key: string) {
    const { scene } = this.#caller
    const { topic, partition } = partitionOf(key)
    const partitions = scene.cluster.node(nodeId)?.running?.parts.membership.partitions
    return partitions?.getIfOpen(scene.idOf(topic), partition)
  }
}
