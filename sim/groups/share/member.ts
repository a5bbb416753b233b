/** A member of the share group: one loop sends heartbeats, and one for each node works on records. */
import { randomUuid } from '#foundation/base'
import * as kafka from '#kafka/protocol'
import { isTrouble } from '../../cluster/operation.ts'
import { expectOneOf } from '../../cluster/transactions/requests.ts'
import { groupShard } from '../../cluster/transactions/router.ts'
import { Violation } from '../../violation.ts'
import { LEASE_SHARE } from '../consumer/owners.ts'
import { ENDLESS_LOCK_MS } from '../profile.ts'
import { JOBS, ORDERS, partitionOf, SHARE_GROUP } from '../scene.ts'
import type { Caller } from '../scene.ts'
import type { Jobs, Verdict } from './jobs.ts'
import { Session } from './session.ts'
import type { Held, Verdicts } from './session.ts'

const { errorCodes } = kafka
const API = [kafka.ShareGroupHeartbeatRequest, kafka.ShareGroupHeartbeatResponse] as const
export const COORDINATOR = groupShard(SHARE_GROUP)
const LEAVE = -1
/** A member whose connection has closed, or whose coordinator is new, may be removed after this. */
const RECONNECT_MS = 2_000
const FENCED: readonly number[] = [errorCodes.UNKNOWN_MEMBER_ID, errorCodes.FENCED_MEMBER_EPOCH]

export class ShareMember {
  readonly name: string
  assigned: ReadonlySet<string> = new Set()
  /** When it sent the last heartbeat that was answered with success. */
  heardMs = -Infinity
  readonly #beater: Caller
  readonly #worker: Caller
  readonly #jobs: Jobs
  readonly #memberId: string
  #epoch = 0
  #topics: readonly string[] = [JOBS]
  #sendsTopics = true
  #end: 'leaves' | 'crashes' | null = null

  /** The two callers have their own connections, as the coordinator's and the leaders' are in Java. */
  constructor(name: string, beater: Caller, worker: Caller, jobs: Jobs) {
    this.name = name
    this.#beater = beater
    this.#worker = worker
    this.#jobs = jobs
    this.#memberId = randomUuid((size) => beater.prng.bytes(size))
  }

  /** Resolves when the member has left or crashed. */
  async live(): Promise<void> {
    const { nodes } = this.#worker.scene.profile
    await Promise.all([this.#beat(), ...nodes.map(({ id }) => this.#work(id))])
    if (this.#end === 'leaves') await this.#send(LEAVE)
  }

  async #beat(): Promise<void> {
    const caller = this.#beater
    const { sessionMs } = caller.scene.profile.consumers
    while (this.#end === null) {
      await caller.client.sleep(await this.#heartbeat(sessionMs))
      if (caller.dares(0.02)) await caller.pause(sessionMs / 2, sessionMs * 1.5)
      if (caller.dares(0.03)) {
        this.#topics = this.#topics.length === 1 ? [JOBS, ORDERS[1]] : [JOBS]
        this.#sendsTopics = true
      }
      if (caller.dares(0.08)) this.#end = caller.prng.pick(['leaves', 'crashes'])
    }
    caller.note(`${this.name} ${this.#end}`)
    if (this.#end === 'crashes') this.#worker.client.disconnect()
  }

  /** Resolves with the time until the next one. */
  async #heartbeat(sessionMs: number): Promise<number> {
    const caller = this.#beater
    const askedMs = caller.nowMs
    const followsError = this.#sendsTopics
    const reply = await this.#send(this.#epoch)
    const answer = reply.kind === 'answer' && !caller.dares(0.05) ? reply.answer : null
    this.#sendsTopics = answer?.errorCode !== 0
    if (answer === null || isTrouble(answer.errorCode)) {
      await caller.backOff()
      return 0
    }
    const { errorCode, memberEpoch, assignment } = answer
    expectOneOf('ShareGroupHeartbeat', errorCode, ...(this.#epoch === 0 ? [] : FENCED))
    const isSure = caller.nowMs < this.heardMs + Math.min(sessionMs, RECONNECT_MS) * LEASE_SHARE
    if (
      errorCode !== 0 &&
      isSure &&
      !(followsError && errorCode === errorCodes.FENCED_MEMBER_EPOCH)
    ) {
      throw new Violation('fenced for nothing', `${this.name} gets ${kafka.errorName(errorCode)}`)
    }
    this.#epoch = errorCode === 0 ? memberEpoch : 0
    this.heardMs = errorCode === 0 ? caller.scene.sessionStartMs(SHARE_GROUP, askedMs) : -Infinity
    if (errorCode === 0 && assignment === null) return answer.heartbeatIntervalMs
    this.assigned = await caller.keysOf(assignment?.topicPartitions ?? [])
    caller.note(
      `${this.name} at epoch ${this.#epoch} is assigned [${[...this.assigned].join(' ')}]`,
    )
    return answer.heartbeatIntervalMs
  }

  #send(memberEpoch: number) {
    return this.#beater.ask(COORDINATOR, API, {
      groupId: SHARE_GROUP,
      memberId: this.#memberId,
      memberEpoch,
      subscribedTopicNames: this.#sendsTopics ? [...this.#topics] : null,
    })
  }

  async #work(nodeId: number): Promise<void> {
    const caller = this.#worker
    const session = new Session(caller, this.#jobs, nodeId, this.#memberId)
    while (this.#end === null) {
      const leaderOf = (key: string): number => caller.leaderOf(partitionOf(key)).leaderId
      const wanted = new Set([...this.assigned].filter((key) => leaderOf(key) === nodeId))
      // A session that replaces one whose connection the node still has inherits its locks. Only their
      // end, or the end of this session, frees those records.
      const mustClose = caller.scene.isCalm && session.mayHaveInherited && session.isOpen
      if (wanted.size > 0 && !mustClose) await this.#turn(session, wanted)
      else if (session.isOpen) await session.acknowledge(this.#judge(session), { closes: true })
      else await caller.pause(200)
      // One loop is enough to look after partitions that have no leader.
      const isLost = nodeId === 1 && [...this.assigned].some((key) => leaderOf(key) < 0)
      if (session.isMisled || isLost) await caller.backOff()
      session.isMisled = false
    }
    if (this.#end === 'crashes' || !session.isOpen) session.drop()
    else await session.acknowledge(this.#judge(session), { closes: true })
  }

  async #turn(session: Session, wanted: ReadonlySet<string>): Promise<void> {
    const caller = this.#worker
    const { lockMs } = caller.scene.profile.shares
    if (session.held.size > 0) {
      const isSlow = lockMs !== ENDLESS_LOCK_MS && caller.dares(0.06)
      await (isSlow ? caller.pause(lockMs * 0.8, lockMs * 1.3) : caller.pause(0, 250))
      if (caller.dares(0.04)) return session.drop()
      if (caller.dares(0.04)) return session.acknowledge(new Map(), { closes: true })
    }
    if (this.#end !== null) return
    const verdicts = this.#judge(session)
    const renews = [...verdicts.values()].includes('renew')
    if (renews || (verdicts.size > 0 && caller.prng.chance(0.3)))
      return session.acknowledge(verdicts)
    await session.fetch(wanted, verdicts, session.held.size > verdicts.size ? 100 : 800)
  }

  /** What the application says now of the records that it has. Of some it says nothing yet. */
  #judge(session: Session): Verdicts {
    const verdicts = new Map<Held, Verdict>()
    for (const held of session.held) {
      const verdict = this.#verdictOn(held)
      if (verdict === 'never') session.held.delete(held)
      else if (verdict !== 'later') verdicts.set(held, verdict)
    }
    return verdicts
  }

  #verdictOn({ delivery }: Held): Verdict | 'later' | 'never' {
    const caller = this.#worker
    if (delivery === null) return 'gap'
    if (caller.dares(0.2)) return caller.prng.pick(['later', 'later', 'renew'])
    const mayExpire = caller.scene.profile.shares.lockMs !== ENDLESS_LOCK_MS
    if (mayExpire && caller.dares(delivery.job.isPoison ? 0.5 : 0.06)) return 'never'
    if (delivery.job.isPoison || caller.dares(0.15)) return 'release'
    return caller.dares(0.08) ? 'reject' : 'accept'
  }
}
