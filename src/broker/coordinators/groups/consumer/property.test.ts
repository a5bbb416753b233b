/** Members of both protocols come and go at random, while answers get lost and the coordinator moves. */
import { expect, test } from 'vitest'
import { assert, Prng } from '#foundation/base'
import type { DraftRecord } from '#kafka/coordinator-records'
import { errorCodes } from '#kafka/protocol'
import { seeds } from '../../../../../test/harness/depth.ts'
import { Cluster } from '../cluster.fixture.ts'
import { classicAssignment, Harness, subscribing, wordsOfClassic } from './harness.fixture.ts'
import type { Words } from './harness.fixture.ts'
import { ConsumerGroups } from './stored.ts'

interface World {
  core: Harness
  readonly prng: Prng
  lossChance: number
}

interface Client {
  id: string
  owned: Words
  act(world: World): void
  leave(world: World): void
}

/** Like Java's consumer: it sends everything after an error, and otherwise only what has changed. */
class Consumer implements Client {
  readonly id: string
  owned = ''
  #epoch = 0
  #isFull = true
  /** What it was told to have, and has not applied yet. */
  #told: Words | null = null

  constructor(id: string) {
    this.id = id
  }

  act({ core, prng, lossChance }: World): void {
    const hasChanged = this.#told !== null
    this.owned = this.#told ?? this.owned
    this.#told = null
    const fields = {
      instanceId: this.id < 'c' ? `instance-${this.id}` : null,
      rebalanceTimeoutMs: 20_000,
      ...(this.id.endsWith('0')
        ? { subscribedTopicRegex: 't|u' }
        : { subscribedTopicNames: ['t', 'u'] }),
    }
    const answer = core.beat(
      this.id,
      this.#epoch,
      this.#isFull || hasChanged ? this.owned : null,
      this.#isFull ? fields : {},
    )
    this.#isFull = prng.chance(lossChance) || answer.startsWith('error')
    if (/^error (25|69|110)$/.test(answer)) [this.#epoch, this.owned] = [0, '']
    else if (!this.#isFull) {
      this.#epoch = Number.parseInt(answer)
      const told = /\[(.*)\]/.exec(answer)?.[1]
      if (told === undefined) return
      // It starts on new partitions at once, and takes until its next turn to stop on the old ones.
      this.#told = told
      this.owned = [...new Set(`${this.owned} ${told}`.match(/\S+/g))].join(' ')
    }
  }

  leave({ core }: World): void {
    if (this.id < 'c') core.beat(this.id, -2, null, { instanceId: `instance-${this.id}` })
    else core.beat(this.id, -1)
  }
}

/** A classic member that gives up everything before it joins. As leader it takes everything. */
class Classic implements Client {
  id = ''
  owned = ''
  #generation = -1
  #waits: { readonly core: Harness; readonly request: number; readonly isJoin: boolean } | null =
    null

  act({ core, prng }: World): void {
    const waits = this.#waits
    if (
      waits === null &&
      this.#generation >= 0 &&
      core.heartbeat('g', this.id, this.#generation) === 0
    )
      return
    if (waits?.core === core && core.answer(waits.request) === null) return
    this.#waits = null
    const answer =
      waits?.core === core ? (core.answer(waits.request) as { errorCode?: number }) : {}
    if (waits === null || answer.errorCode !== 0) {
      if (answer.errorCode === errorCodes.UNKNOWN_MEMBER_ID) this.id = ''
      this.owned = ''
      const options = {
        ...subscribing(['t', 'u']),
        memberId: this.id,
        clientId: prng.bytes(4).toString('hex'),
        apiVersion: 3,
        rebalanceTimeoutMs: 20_000,
      }
      this.#waits = { core, request: core.join('g', options), isJoin: true }
    } else if (waits.isJoin) {
      const { memberId, generationId = -1 } = core.joinAnswer(waits.request)
      ;[this.id, this.#generation] = [memberId, generationId]
      const assignments = { [memberId]: classicAssignment(allPartitions(core)) }
      this.#waits = {
        core,
        request: core.sync('g', memberId, { generationId, assignments }),
        isJoin: false,
      }
    } else this.owned = wordsOfClassic(core.syncAnswer(waits.request).assignment)
  }

  leave({ core }: World): void {
    if (core.appendError === 0) core.leave('g', { memberId: this.id })
  }
}

function allPartitions({ cluster }: Harness): Words {
  const topics = [...cluster.image.topics]
  return cluster.wordsOf(
    topics.map(({ id, partitions }) => ({
      topicId: id,
      partitions: partitions.map(({ index }) => index),
    })),
  )
}

/** Drops some records whose key comes again. */
function halfCompacted(log: readonly DraftRecord[], prng: Prng): DraftRecord[] {
  const newest = new Map(log.map(({ key }, index) => [key.toString('hex'), index]))
  return log.filter(
    ({ key }, index) => newest.get(key.toString('hex')) === index || prng.chance(0.5),
  )
}

function run(seed: number): void {
  const prng = new Prng(seed)
  const policy = prng.pick(['bidirectional', 'upgrade'])
  const cluster = new Cluster({ 'group.consumer.migration.policy': policy }, { t: 5, u: 2 })
  const world: World = { core: new Harness(cluster), prng, lossChance: 0.1 }
  const clients = new Set<Client>()
  const ownedByMembers = (): string[] => {
    const members = (
      world.core.state.of(ConsumerGroups).groups.get('g') ?? world.core.live.get('g')
    )?.members
    return [...clients].flatMap(({ id, owned }) =>
      members?.has(id) ? (owned.match(/\S+/g) ?? []) : [],
    )
  }
  for (let turn = 0; turn < 200; turn++) {
    const { core } = world
    const dice = prng.int(0, 99)
    core.appendError = prng.chance(0.05) ? errorCodes.COORDINATOR_NOT_AVAILABLE : 0
    if (clients.size === 0 || dice < 7) {
      if (clients.size < 6)
        clients.add(
          prng.chance(0.4) ? new Classic() : new Consumer(prng.pick(['a', 'c', 'd', 'e']) + turn),
        )
    } else if (dice < 12) {
      const client = prng.pick([...clients])
      if (prng.chance(0.7)) client.leave(world)
      clients.delete(client)
    } else if (dice < 14) cluster.grow('u', 1)
    else if (dice < 16) {
      core.checkReplay()
      world.core = core.moved(halfCompacted(core.log, prng))
    } else if (dice < 26) core.advance(prng.pick([100, 1_000, 4_000]))
    else prng.pick([...clients]).act(world)
    const owned = ownedByMembers()
    assert(
      new Set(owned).size === owned.length,
      `Two clients have one partition: ${owned.join(' ')}`,
    )
  }
  world.core.appendError = 0
  world.lossChance = 0
  clients.add(new Consumer('last'))
  for (let round = 0; round < 30; round++) {
    world.core.advance(2_500)
    for (const client of clients) client.act(world)
  }
  expect(world.core.consumers.state).toBe('Stable')
  expect(ownedByMembers().sort().join(' ')).toBe(allPartitions(world.core))
  world.core.checkReplay()
}

test.each(seeds(2, 12, 60))('a partition has one owner, and all have one in the end: seed %i', run)
