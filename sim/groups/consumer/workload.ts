/**
 * The consumer group: members of both protocols that come and go, and commits in their names.
 *
 * At all times, no partition has two owners, and no member is removed before its time. An owner's
 * commit is taken, a former owner's is refused, and none that was acknowledged is lost. After the
 * faults every member reaches its target, and every partition that somebody reads has an owner.
 */
import * as kafka from '#kafka/protocol'
import { CONSUMER_GROUP, keyOf, ORDERS, partitionOf } from '../scene.ts'
import type { Caller, Scene } from '../scene.ts'
import { isSame } from '../sets.ts'
import { ClassicMember } from './classic-member.ts'
import { Commits } from './commits.ts'
import { Committer } from './committer.ts'
import type { CommittingGroup } from './committer.ts'
import { HeartbeatMember } from './heartbeat-member.ts'
import { COORDINATOR, TOPIC_LISTS } from './member.ts'
import type { SimulatedMember, Seat } from './member.ts'
import { Owners } from './owners.ts'

export class ConsumerWorkload {
  readonly #scene: Scene
  readonly #owners = new Owners()
  readonly #group: CommittingGroup = {
    groupId: CONSUMER_GROUP,
    owners: this.#owners,
    commits: new Commits(),
    keys: () => ORDERS.flatMap((topic) => this.#scene.partitionsOf(topic)).map(keyOf),
  }
  readonly #caller: Caller
  readonly #committer: Committer
  readonly #members = new Set<SimulatedMember>()

  constructor(scene: Scene) {
    this.#scene = scene
    this.#caller = scene.caller('committer')
    this.#committer = new Committer(this.#caller, this.#group)
  }

  /** Resolves when the faults have ended and the last commit has its answer. The members go on. */
  async run(): Promise<void> {
    const scene = this.#scene
    const { consumers, transactionVersion } = scene.profile
    for (let index = 0; index < consumers.seats; index++) scene.spawn(this.#occupy(index))
    const loops = [this.#committer.runPlain()]
    if (transactionVersion !== null) {
      const caller = scene.caller('transactional committer')
      loops.push(new Committer(caller, this.#group).runTransactional('committer'))
    }
    await Promise.all(loops)
  }

  /** Null if the group has been at rest at some time after `sinceMs`. Throws Violation. */
  async whatIsMissing(sinceMs: number): Promise<string | null> {
    return (
      this.#whatMembersMiss(sinceMs) ??
      (await this.#whatTheCoordinatorMisses()) ??
      ((await this.#committer.readOffsets()) ? null : 'the offsets cannot be read')
    )
  }

  async #occupy(index: number): Promise<void> {
    const caller = this.#scene.caller(`seat ${index}`)
    const { staticSeats, classicChance } = this.#scene.profile.consumers
    const seat: Seat = {
      groupId: CONSUMER_GROUP,
      caller,
      owners: this.#owners,
      instanceId: index < staticSeats ? `instance-${index}` : null,
      classicTopics: caller.prng.pick(TOPIC_LISTS),
      mayBeTaken: false,
    }
    for (let life = 0; ; life++) {
      await caller.pause(0, caller.prng.pick([200, 1_500]))
      const name = `consumer ${index}.${life}`
      const isClassic = caller.prng.chance(classicChance)
      const member = isClassic ? new ClassicMember(seat, name) : new HeartbeatMember(seat, name)
      caller.note(`${name} starts, ${isClassic ? 'classic' : 'with heartbeats'}`)
      if (life > 0 && seat.instanceId !== null) this.#scene.count('static returns')
      this.#members.add(member)
      await member.live()
      this.#members.delete(member)
    }
  }

  #whatMembersMiss(sinceMs: number): string | null {
    const members = [...this.#members]
    if (members.length < this.#scene.profile.consumers.seats) return 'a seat is empty'
    for (const { name, restedMs, isSure, owned, topics } of members) {
      if (restedMs < sinceMs || !isSure) return `${name} is not at rest`
      const stray = owned.find((key) => !topics.includes(partitionOf(key).topic))
      if (stray !== undefined) return `${name} has ${stray}, which it does not read`
    }
    const allOwned = members.flatMap(({ owned }) => owned)
    const read = members.flatMap(({ topics }) => topics).flatMap((t) => this.#scene.partitionsOf(t))
    const orphan = read.map(keyOf).find((key) => !allOwned.includes(key))
    return orphan === undefined ? null : `${orphan} has no owner`
  }

  async #whatTheCoordinatorMisses(): Promise<string | null> {
    const caller = this.#caller
    const api = [kafka.ConsumerGroupDescribeRequest, kafka.ConsumerGroupDescribeResponse] as const
    const request = { groupIds: [CONSUMER_GROUP], includeAuthorizedOperations: false }
    const reply = await caller.ask(COORDINATOR, api, request)
    const group = reply.kind === 'answer' ? reply.answer.groups[0] : undefined
    const members = [...this.#members]
    const areClassic = members.every(({ isClassic }) => isClassic)
    if (areClassic && group?.errorCode === kafka.errorCodes.GROUP_ID_NOT_FOUND) return null
    if (group?.errorCode !== 0) {
      await caller.refresh()
      return `the group cannot be described (${group?.errorCode})`
    }
    if (areClassic && this.#scene.profile.consumers.policy === 'bidirectional') {
      return 'all members are classic, and the group is not'
    }
    if (group.groupState !== 'Stable') return `the group is ${group.groupState}`
    if (group.members.length !== members.length) return `${group.members.length} members are listed`
    for (const { name, memberId, owned } of members) {
      const listed = group.members.find((one) => one.memberId === memberId)
      if (listed === undefined) return `${name} is not listed`
      const target = await caller.keysOf(listed.targetAssignment.topicPartitions)
      if (isSame(target, owned)) continue
      return `${name} has [${owned.join(' ')}], and its target is [${[...target].join(' ')}]`
    }
    return null
  }
}
