/** Random groups that change step by step, and the measures by which assignors are judged. */
import { randomUuid } from '#foundation/base'
import type { Prng } from '#foundation/base'
import { includes, NO_PARTITIONS } from './assignment.ts'
import type { AssignableTopic, Assignment, Assignor, Subscriber } from './assignment.ts'

export interface Shape {
  readonly membersMax: number
  readonly topicsMax: number
  readonly partitionsMax: number
  /** Whether all members subscribe to the same topics. */
  readonly isEqual: boolean
  /** Whether partitions are initialized some time after they are made, as in a share group. */
  readonly isShared: boolean
}

export class RandomGroup {
  members: Subscriber[] = []
  readonly topics = new Map<string, AssignableTopic>()
  readonly #random: Prng
  readonly #shape: Shape

  constructor(random: Prng, shape: Shape) {
    this.#random = random
    this.#shape = shape
    for (let left = random.int(1, shape.topicsMax); left > 0; left--) {
      const id = randomUuid((size) => random.bytes(size))
      this.#resize(`t${left}`, { id, partitionCount: 0 }, random.int(1, shape.partitionsMax))
    }
    for (let left = random.int(1, shape.membersMax); left > 0; left--) this.#join()
  }

  /** One or more joins, leaves, new subscriptions or new partitions. */
  change(): void {
    const random = this.#random
    do {
      const index = random.int(0, this.members.length - 1)
      const member = this.members[index] as Subscriber
      const dice = random.int(1, 10)
      if (dice <= 4 && this.members.length < this.#shape.membersMax) this.#join()
      else if (dice <= 7 && this.members.length > 1) this.members.splice(index, 1)
      else if (dice === 8) this.members[index] = { ...member, topics: this.#subscription() }
      else {
        const [name, topic] = random.pick([...this.topics])
        const count = topic.partitionCount + random.int(1, 3)
        this.#resize(name, topic, Math.min(count, this.#shape.partitionsMax))
      }
    } while (random.chance(0.4))
  }

  assign(assignor: Assignor): Assignment[] {
    return assignor(this.members, (name) => this.topics.get(name))
  }

  adopt(targets: readonly Assignment[]): void {
    this.members = this.members.map((member, index) => ({
      ...member,
      target: targets[index] ?? NO_PARTITIONS,
    }))
  }

  /** Each partition that must be assigned, with the indexes of its subscribers and of its owners. */
  partitions(targets: readonly Assignment[]) {
    const indexes = this.members.map((_, index) => index)
    return [...this.topics].flatMap(([name, { id, partitionCount, assignable }]) => {
      const subscribers = indexes.filter((index) => this.members[index]?.topics.includes(name))
      if (subscribers.length === 0) return []
      return Array.from({ length: partitionCount }, (_, partition) => partition)
        .filter((partition) => assignable?.has(partition) ?? true)
        .map((partition) => {
          const has = (target = NO_PARTITIONS) => includes(target, id, partition)
          const owners = subscribers.filter((index) => has(targets[index]))
          const former = subscribers.filter((index) => has(this.members[index]?.target))
          return { name, subscribers, owners, former }
        })
    })
  }

  /**
   * `isValid`: every partition has an owner (in a consumer group only one), and no member has anything
   * else. `imbalance` is the sum of the squares of the members' loads. `kept` counts what stays.
   */
  judge(targets: readonly Assignment[]): { isValid: boolean; imbalance: number; kept: number } {
    const partitions = this.partitions(targets)
    const loads = targets.map((target) => sum([...target.values()].map(({ length }) => length)))
    const ownersMax = this.#shape.isShared ? Infinity : 1
    return {
      isValid:
        partitions.every(({ owners }) => owners.length >= 1 && owners.length <= ownersMax) &&
        sum(partitions.map(({ owners }) => owners.length)) === sum(loads),
      imbalance: sum(loads.map((load) => load * load)),
      kept: partitions.flatMap(({ owners, former }) => owners.filter((o) => former.includes(o)))
        .length,
    }
  }

  /** The partitions that a share group spreads as one: all, or those of each topic. */
  sharedSets(targets: readonly Assignment[]) {
    const partitions = this.partitions(targets)
    const lists = new Set(this.members.map(({ topics }) => topics.join()))
    return [...Map.groupBy(partitions, ({ name }) => (lists.size === 1 ? '' : name)).values()]
  }

  #join(): void {
    const name = () => this.#random.bytes(6).toString('base64url')
    const instanceId = !this.#shape.isShared && this.#random.chance(0.3) ? name() : null
    this.members.push({
      memberId: name(),
      instanceId,
      topics: this.#subscription(),
      target: NO_PARTITIONS,
    })
  }

  #subscription(): string[] {
    const names = [...this.topics.keys()]
    if (this.#shape.isEqual) return names
    const one = this.#random.pick(names)
    return names.filter((name) => name === one || this.#random.chance(0.35))
  }

  #resize(name: string, { id, assignable }: AssignableTopic, partitionCount: number): void {
    const ready = Array.from({ length: partitionCount }, (_, partition) => partition).filter(
      (partition) => assignable?.has(partition) === true || this.#random.chance(0.85),
    )
    this.topics.set(name, {
      id,
      partitionCount,
      ...(this.#shape.isShared && { assignable: new Set(ready) }),
    })
  }
}

export function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0)
}
