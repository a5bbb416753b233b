import { describe, expect, it } from 'vitest'
import { Prng } from '#foundation/base'
import { seeds } from '../../../../../test/harness/depth.ts'
import { assignmentOf, isSame, NO_PARTITIONS } from './assignment.ts'
import type { Assignment, Assignor, Subscriber } from './assignment.ts'
import { RandomGroup, sum } from './cases.fixture.ts'
import type { Shape } from './cases.fixture.ts'
import { assignRange } from './range.ts'
import { assignSimple } from './simple.ts'
import { assignUniform } from './uniform.ts'

/** Follows random groups through five changes each. */
function* casesOf(assignor: Assignor, allSeeds: readonly number[], shape: Omit<Shape, 'isEqual'>) {
  for (const seed of allSeeds) {
    const group = new RandomGroup(new Prng(seed), { ...shape, isEqual: seed % 3 === 0 })
    for (let step = 0; step < 5; step++) {
      const targets = group.assign(assignor)
      yield { group, targets, name: `seed ${seed}, step ${step}` }
      group.adopt(targets)
      group.change()
    }
  }
}

type Partitions = ReturnType<RandomGroup['partitions']>

/** Tries every way to give each partition `seats` members: the least imbalance, then the most kept. */
function best(partitions: Partitions, seats: number): { imbalance: number; kept: number } {
  const loads: number[] = Array.from({ length: 10 }, () => 0)
  let found = { imbalance: Infinity, kept: 0 }
  const fill = (seat: number, after: number, kept: number): void => {
    const partition = partitions[Math.floor(seat / seats)]
    if (partition === undefined) {
      const imbalance = sum(loads.map((load) => load * load))
      if ((imbalance - found.imbalance || found.kept - kept) < 0) found = { imbalance, kept }
      return
    }
    for (const member of partition.subscribers) {
      if (seat % seats > 0 && member <= after) continue
      loads[member] = (loads[member] ?? 0) + 1
      fill(seat + 1, member, kept + Number(partition.former.includes(member)))
      loads[member] -= 1
    }
  }
  fill(0, 0, 0)
  return found
}

const topicOf = (name: string) => (name === 'gone' ? undefined : { id: name, partitionCount: 5 })
const member = (memberId: string, more: Partial<Subscriber> = {}): Subscriber => ({
  memberId,
  topics: ['t'],
  target: NO_PARTITIONS,
  ...more,
})
const target = (topics: Record<string, number[]>): Assignment =>
  assignmentOf(Object.entries(topics).map(([topicId, partitions]) => ({ topicId, partitions })))

describe.each([
  ['uniform', assignUniform, false],
  ['range', assignRange, false],
  ['simple', assignSimple, true],
])('%s', (_, assignor, isShared) => {
  it('assigns all, returns the same object for the same target, and then changes nothing', () => {
    const shape = { membersMax: 16, topicsMax: 5, partitionsMax: 12, isShared }
    for (const { group, targets, name } of casesOf(assignor, seeds(10, 30, 100), shape)) {
      expect(group.judge(targets).isValid, name).toBe(true)
      const copies = group.members.filter(({ target: old }, index) => {
        return old !== targets[index] && isSame(old, targets[index] as Assignment)
      })
      expect(copies, name).toEqual([])
      group.adopt(targets)
      expect(
        group.assign(assignor).filter((again, index) => again !== targets[index]),
        name,
      ).toEqual([])
    }
  })

  it('passes over repeated names, and topics and partitions that do not exist', () => {
    const old = target({ t: [-1, 0, 1, 2, 3, 4, 5], gone: [0], other: [1] })
    const members = [
      member('a', { topics: ['t', 'gone', 't'], target: old }),
      member('b', { topics: [], target: old }),
    ]
    expect(assignor(members, topicOf)).toEqual([target({ t: [0, 1, 2, 3, 4] }), NO_PARTITIONS])
    expect(assignor([], topicOf)).toEqual([])
  })

  it('gives a partition that two members held to one of them', () => {
    const old = target({ t: [0, 1] })
    const targets = assignor([member('a', { target: old }), member('b', { target: old })], topicOf)
    expect(targets.flatMap((one) => one.get('t') ?? []).sort((a, b) => a - b)).toEqual([
      0, 1, 2, 3, 4,
    ])
  })
})

it('uniform is as even as can be, and then as sticky as can be', () => {
  const shape = { membersMax: 4, topicsMax: 3, partitionsMax: 3, isShared: false }
  for (const { group, targets, name } of casesOf(assignUniform, seeds(20, 100, 300), shape)) {
    const partitions = group.partitions(targets)
    if (partitions.length > 7) continue
    expect(group.judge(targets), name).toEqual({ isValid: true, ...best(partitions, 1) })
  }
})

it('simple gives all partitions equally many members, as evenly and stickily as can be', () => {
  const shape = { membersMax: 5, topicsMax: 2, partitionsMax: 2, isShared: true }
  for (const { group, targets, name } of casesOf(assignSimple, seeds(20, 100, 300), shape)) {
    for (const partitions of group.sharedSets(targets)) {
      const subscribers = partitions[0]?.subscribers ?? []
      const seats = Math.ceil(subscribers.length / partitions.length)
      const loads = subscribers.map(
        (one) => partitions.filter(({ owners }) => owners.includes(one)).length,
      )
      const kept = partitions.flatMap(({ owners, former }) =>
        owners.filter((one) => former.includes(one)),
      )
      expect(
        {
          seats: new Set(partitions.map(({ owners }) => owners.length)),
          imbalance: sum(loads.map((load) => load * load)),
          kept: kept.length,
        },
        name,
      ).toEqual({ seats: new Set([seats]), ...best(partitions, seats) })
    }
  }
})

it('range co-partitions, with static members first', () => {
  const topics = ['t', 'u']
  const members = [
    member('a', { topics }),
    member('b', { topics, instanceId: 'z' }),
    member('c', { topics, instanceId: 'y' }),
  ]
  expect(assignRange(members, topicOf)).toEqual([
    target({ t: [4], u: [4] }),
    target({ t: [2, 3], u: [2, 3] }),
    target({ t: [0, 1], u: [0, 1] }),
  ])
})
