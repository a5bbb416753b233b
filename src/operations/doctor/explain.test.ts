import { describe, expect, it } from 'vitest'
import { explainDurability } from './explain.ts'
import type { Explanation, FailureName } from './explain.ts'
import type { Acks } from './survival.ts'
import type { TopicFacts } from './facts/topic-facts.ts'
import { partition, setting, topicOf } from './facts.fixture.ts'
import type { Sketch } from './facts.fixture.ts'

const RACKS = new Map([
  [1, 'a'],
  [2, 'b'],
  [3, 'c'],
  [4, 'a'],
])
const SOME_UNNAMED = new Map([...RACKS, [5, null], [6, null]])

function explained(sketch: Sketch | TopicFacts, acks: Acks = 'all'): Explanation {
  const topic = 'topic' in sketch ? sketch : topicOf(sketch)
  const isNamed = topic.partitions.every(({ replicas }) => replicas.every((id) => RACKS.has(id)))
  return explainDurability(topic, isNamed ? RACKS : SOME_UNNAMED, acks)
}

/** Kept, may lose, lost, unknown: for each failure in the order of the statements. */
function verdicts(sketch: Sketch, acks?: Acks): string {
  const letters = { kept: 'k', 'may lose': 'm', lost: 'L', unknown: '?' }
  return explained(sketch, acks)
    .statements.map(({ verdict }) => letters[verdict])
    .join('')
}

function because(explanation: Explanation, failure: FailureName): string[] {
  const statement = explanation.statements.find((it) => it.failure === failure)
  return (statement?.because ?? []).map(({ key, value, origin }) => `${key}=${value} (${origin})`)
}

describe('explainDurability', () => {
  // kill -9 of one, of all; power cut of one node, one rack, all; a lost disk.
  it.each<[string, Sketch, Acks | undefined, string]>([
    ['one replica, page cache', { on: [1], flush: 'false' }, 'all', 'kkmmmL'],
    ['one replica, auto', { on: [1] }, 'all', 'kkkkkL'],
    ['one replica, auto, acks=1', { on: [1] }, '1', 'kkkkkL'],
    ['one replica, Apache', { on: [1], flush: null }, 'all', 'kkmmmL'],
    [
      'one replica, Apache, flush.messages=1',
      { on: [1], flush: null, messages: 1 },
      'all',
      'kkkkkL',
    ],
    ['one replica, flush.messages=1', { on: [1], flush: 'false', messages: 1 }, 'all', 'kkkkkL'],
    ['three racks, min ISR 2', { on: [1, 2, 3], min: 2 }, 'all', 'kkkkmk'],
    ['three racks, min ISR 2, flushed', { on: [1, 2, 3], min: 2, flush: 'true' }, 'all', 'kkkkkk'],
    ['three racks, min ISR 1', { on: [1, 2, 3] }, 'all', 'kkkkkm'],
    ['three racks, min ISR 1, page cache', { on: [1, 2, 3], flush: 'false' }, 'all', 'kkmmmm'],
    ['two racks, min ISR 2', { on: [1, 4, 2], min: 2 }, 'all', 'kkkkkk'],
    ['two racks, page cache', { on: [1, 4, 2], min: 2, flush: 'false' }, 'all', 'kkkmmk'],
    ['one rack, auto', { on: [1, 4], min: 2 }, 'all', 'kkkkkk'],
    ['one rack, page cache', { on: [1, 4], min: 2, flush: 'false' }, 'all', 'kkkmmk'],
    ['no racks, min ISR 2', { on: [5, 6], min: 2 }, 'all', 'kkkkkk'],
    ['no racks, page cache', { on: [5, 6], min: 2, flush: 'false' }, 'all', 'kkk?mk'],
    ['a rack and none, min ISR 2', { on: [1, 5], min: 2 }, 'all', 'kkkkkk'],
    ['a rack and none, Apache', { on: [1, 5], min: 2, flush: null }, 'all', 'kkk?mk'],
    [
      'unclean, min ISR 2',
      { on: [1, 2, 3], min: 2, unclean: true, flush: 'true' },
      'all',
      'kmkkmk',
    ],
    ['unclean, min ISR 1', { on: [1, 2, 3], unclean: true }, 'all', 'mmmmmm'],
    ['acks=1', { on: [1, 2, 3], min: 2, flush: 'true' }, '1', 'mmmmmm'],
    ['acks=0', { on: [1, 2, 3], min: 2, flush: 'true' }, '0', 'mmmmmm'],
    ['Highwater, flush.messages=1', { on: [1, 2, 3], min: 2, messages: 1 }, 'all', 'kkkkkk'],
    [
      'Apache, flush.messages=1',
      { on: [1, 2, 3], min: 2, flush: null, messages: 1 },
      'all',
      'kkkkkk',
    ],
    ['one of three in sync', { on: [1, 2, 3], inSync: [1], min: 2 }, 'all', 'kkmmmm'],
  ])('%s', (_, sketch, acks, wanted) => {
    expect(verdicts(sketch, acks)).toBe(wanted)
  })

  it('names the values that decide, and who set them', () => {
    const copied = explained({ on: [1, 2, 3], min: 2 })
    expect(because(copied, 'powerOfOneNode')).toEqual([
      'min.insync.replicas=2 (topic)',
      'on brokers=1, 2, 3 (partition 0)',
    ])
    expect(because(copied, 'powerOfOneRack')).toEqual([
      'min.insync.replicas=2 (topic)',
      'broker.rack=a (broker 1), b (broker 2), c (broker 3) (partition 0)',
    ])
    expect(because(explained({ on: [1, 2], flush: 'true' }), 'powerOfAllNodes')).toEqual([
      'flush.before.ack=true (topic)',
      'unclean.leader.election.enable=false (default)',
    ])
    expect(because(explained({ on: [1] }), 'powerOfOneNode')).toEqual([
      'replication factor=1 (partition 0)',
      'flush.before.ack=auto, so true: one replica (default)',
    ])
    const behind = explained({ on: [1, 2, 3], inSync: [1], min: 2 })
    expect(because(behind, 'diskOfOneNode')).toContain('in sync=1 of 3 (partition 0, now)')
    expect(behind.notes.join()).toContain('acks=all is refused now')
  })

  it('says why auto flushes or does not, and how to get the other', () => {
    const told = (on: number[]) => {
      const explanation = explained({ on, min: 2 })
      return [because(explanation, 'powerOfAllNodes')[0], explanation.notes.at(-1)].join()
    }
    expect(told([1, 2, 5])).toMatch(
      /so true: the brokers do not all name a rack.*t flush.before.ack=false/,
    )
    expect(told([1, 2, 4])).toMatch(/so true: one rack has min.insync.*t flush.before.ack=false/)
    expect(told([1, 2, 3])).toMatch(/so false: the brokers name three.*t flush.before.ack=true/)
  })

  it('describes the least durable partition', () => {
    const topic = {
      ...topicOf({ on: [1, 2, 3], min: 2, flush: 'false' }),
      partitions: [partition(0, [1, 2, 3]), partition(1, [1, 4, 2]), partition(2, [1, 2, 3])],
    }
    const [, , , rack, all] = explained(topic).statements
    expect(rack).toMatchObject({ failure: 'powerOfOneRack', verdict: 'may lose', partition: 1 })
    expect(all).toMatchObject({ failure: 'powerOfAllNodes', verdict: 'may lose', partition: 0 })
  })

  it('says how long records stay unflushed', () => {
    const limited = {
      ...topicOf({ on: [1], flush: 'false' }),
      flushMs: setting('flush.ms', '1000'),
    }
    expect(explained(limited).notes.join()).toContain('flush.ms=1000 (topic) at the latest')
    expect(explained({ on: [1] }).notes).toEqual([])
  })
})
