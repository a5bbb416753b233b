/** What the members of consumer groups and streams groups have in common: partitions, a lease, and the ways to misbehave. */
import { errorName } from '#kafka/protocol'
import { isTrouble } from '../../cluster/operation.ts'
import { groupShard } from '../../cluster/transactions/router.ts'
import { Violation } from '../../violation.ts'
import type { ConsumerPlan } from '../profile.ts'
import { CONSUMER_GROUP, ORDERS } from '../scene.ts'
import type { Api, Caller } from '../scene.ts'
import { without } from '../sets.ts'
import type { Owner, Owners } from './owners.ts'

export const COORDINATOR = groupShard(CONSUMER_GROUP)
/** How many times a second a member does each of these things, while faults last. */
const RATES = { crash: 0.08, leave: 0.16, stall: 0.06, resubscribe: 0.12 }
const LOST_ANSWER_CHANCE = 0.06

const [FIRST, SECOND] = ORDERS
export const TOPIC_LISTS = [[FIRST], [FIRST], [FIRST, SECOND], [SECOND], [...ORDERS]]

/** An application instance, or a thread of one. It has one member after another. */
export interface Seat {
  readonly groupId: string
  readonly caller: Caller
  readonly owners: Owners
  readonly instanceId: string | null
  /** What its classic members read if it is static: a classic group would not notice a change. */
  readonly classicTopics: readonly string[]
  /** A member of the new protocol may still have the instance id, and keep a successor out. */
  mayBeTaken: boolean
}

export abstract class SimulatedMember implements Owner {
  abstract readonly isClassic: boolean
  readonly name: string
  readonly instanceId: string | null
  memberId = ''
  epoch = 0
  /** The names of the topics that it reads, whether they exist or not. */
  topics: readonly string[] = []
  /** When it sent the last heartbeat that found nothing left to do. */
  restedMs = -1
  /** Its process ends, and so does it, after its present step. */
  fate: 'crash' | 'leave' | null = null
  protected readonly seat: Seat
  protected readonly caller: Caller
  protected readonly plan: ConsumerPlan
  protected leaseEndMs = 0

  constructor(seat: Seat, name: string) {
    this.seat = seat
    this.name = name
    this.instanceId = seat.instanceId
    this.caller = seat.caller
    this.plan = seat.caller.scene.profile.consumers
  }

  get isSure(): boolean {
    return this.caller.nowMs < this.leaseEndMs
  }

  get coordinatorEpoch(): number {
    return this.caller.leaderOf(groupShard(this.seat.groupId)).leaderEpoch
  }

  get owned(): string[] {
    return this.seat.owners.heldBy(this).map(({ key }) => key)
  }

  /** Resolves when the member has left or crashed. */
  async live(): Promise<void> {
    const { caller, plan } = this
    this.subscribe()
    for (;;) {
      const startMs = caller.nowMs
      await caller.client.sleep(await this.step())
      const seconds = Math.min(1, (caller.nowMs - startMs) / 1_000)
      const does = (what: keyof typeof RATES): boolean => {
        if (what !== this.fate && !caller.dares(RATES[what] * seconds)) return false
        this.note(what)
        return true
      }
      if (does('crash')) return this.#end()
      if (does('stall')) await caller.pause(plan.sessionMs / 2, plan.sessionMs * 1.5)
      if (does('resubscribe')) this.subscribe()
      if (does('leave')) break
    }
    this.#end()
    await this.leave()
  }

  /** Chooses topics, at the start and again later. */
  protected abstract subscribe(): void
  /** Sends the next requests of its protocol. Resolves with the time until the next step. */
  protected abstract step(): Promise<number>
  protected abstract leave(): Promise<void>

  /** Resolves with null, after a pause, if the answer is lost or says to try again. */
  protected async ask<Q, A extends { readonly errorCode: number }>(
    api: Api<Q, A>,
    request: NoInfer<Q>,
    timeoutMs?: number,
  ): Promise<A | null> {
    const { caller } = this
    const coordinator = groupShard(this.seat.groupId)
    const reply = await caller.ask(coordinator, api, request, timeoutMs ? { timeoutMs } : {})
    const answer =
      reply.kind === 'answer' && !caller.dares(LOST_ANSWER_CHANCE) ? reply.answer : null
    if (answer !== null && !isTrouble(answer.errorCode)) return answer
    this.note(`${api[0].name} gets ${answer === null ? 'no answer' : errorName(answer.errorCode)}`)
    await caller.backOff()
    return null
  }

  /** Takes the assigned partitions that it lacks, and checks that nobody else has its partitions. */
  protected take(assigned: ReadonlySet<string>, askedMs: number): void {
    const { owners } = this.seat
    for (const key of without(assigned, this.owned)) {
      owners.take(this, key, this.caller.nowMs, askedMs)
      this.caller.scene.count('partitions assigned')
    }
    owners.confirm(this)
  }

  protected giveUpAllBut(kept: ReadonlySet<string>): void {
    for (const holding of this.seat.owners.heldBy(this)) {
      if (!kept.has(holding.key)) holding.state = 'givenUp'
    }
  }

  /** How long the application takes to stop reading a partition. Sometimes that is too long. */
  protected revocationMs(): number {
    const { caller, plan } = this
    if (caller.dares(0.08)) return plan.rebalanceMs * 1.3
    return caller.dares(0.6) ? caller.prng.int(0, plan.rebalanceMs * 0.7) : 0
  }

  /** The coordinator says that it does not have this member, or not with this epoch. */
  protected fenced(errorCode: number, isExpected = !this.isSure): void {
    const what = `${this.name} at epoch ${this.epoch} gets ${errorName(errorCode)}`
    if (!isExpected) throw new Violation('fenced for nothing', what)
    this.note(`is fenced: ${errorName(errorCode)}`)
    this.caller.scene.count('members fenced')
    this.giveUpAllBut(new Set())
    this.epoch = 0
    this.leaseEndMs = 0
  }

  protected refused(request: string, errorCode: number): never {
    const what = `${request} of ${this.name} at epoch ${this.epoch}`
    throw new Violation('unclear error', `${what} was answered with ${errorName(errorCode)}`)
  }

  protected note(text: string): void {
    this.caller.note(`${this.name} ${text}`)
  }

  #end(): void {
    for (const holding of this.seat.owners.heldBy(this)) holding.state = 'abandoned'
    this.leaseEndMs = 0
    this.caller.client.disconnect()
  }
}
