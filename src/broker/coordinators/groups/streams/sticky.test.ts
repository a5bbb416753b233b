import { describe, expect, it } from 'vitest'
import { Prng } from '#foundation/base'
import { seeds } from '../../../../../test/harness/depth.ts'
import { NO_PARTITIONS } from '../assignment/assignment.ts'
import type { Assignment } from '../assignment/assignment.ts'
import { assignSticky } from './sticky.ts'
import type { StickyMember } from './sticky.ts'

const fresh = (processId: string): StickyMember => ({
  processId,
  active: NO_PARTITIONS,
  standby: NO_PARTITIONS,
})
const names = (tasks: Assignment) =>
  [...tasks].flatMap(([id, partitions]) => partitions.map((partition) => `${id}_${partition}`))
/** A negative count makes a stateless subtopology. */
const shape = (...counts: number[]) =>
  new Map(counts.map((n, id) => [String(id), { taskCount: Math.abs(n), isStateful: n > 0 }]))
type Shape = ReturnType<typeof shape>

function assigned(members: StickyMember[], subtopologies: Shape, standbys: number): StickyMember[] {
  const targets = assignSticky(members, subtopologies, standbys)
  return members.map(({ processId }, index) => ({ ...fresh(processId), ...targets[index] }))
}

function expectSound(members: StickyMember[], subtopologies: Shape, standbys: number): void {
  const owners = (role: 'active' | 'standby') => {
    const all = members.flatMap((it) => names(it[role]).map((task) => ({ task, ...it })))
    return Map.groupBy(all, ({ task }) => task)
  }
  const [active, standby] = [owners('active'), owners('standby')]
  const others = new Set(members.map(({ processId }) => processId)).size - 1
  const wrong = []
  let total = 0
  for (const [id, { taskCount, isStateful }] of subtopologies) {
    const wanted = isStateful ? Math.min(standbys, others) : 0
    for (let partition = 0; partition < taskCount; partition++, total++) {
      const task = `${id}_${partition}`
      const [first, copies] = [active.get(task) ?? [], standby.get(task) ?? []]
      const processes = new Set([...first, ...copies].map(({ processId }) => processId))
      if (first.length !== 1 || copies.length !== wanted || processes.size !== wanted + 1) {
        wrong.push(task)
      }
    }
  }
  expect(wrong).toEqual([])
  expect(active.size).toBe(total)
  const loads = members.map((member) => names(member.active).length)
  expect(Math.max(...loads) - Math.min(...loads)).toBeLessThanOrEqual(1)
}

describe('the sticky assignor', () => {
  it('gives each task one owner and its standbys, evenly, and moves no more than it must', () => {
    for (const seed of seeds(100, 1000, 20_000)) {
      const prng = new Prng(seed)
      const draw = () => shape(...Array.from({ length: prng.int(1, 4) }, () => prng.int(-4, 9)))
      let [subtopologies, members] = [draw(), [fresh('p0')]]
      for (let step = 0; step < 6; step++) {
        if (prng.chance(0.2)) subtopologies = draw()
        members = members.filter(() => prng.chance(0.8))
        do members.push(fresh(`p${prng.int(0, 4)}`))
        while (prng.chance(0.5))
        const standbys = prng.int(0, 2)
        const after = assigned(members, subtopologies, standbys)
        expectSound(after, subtopologies, standbys)

        const all = new Set(after.flatMap(({ active }) => names(active)))
        const had = members.map(({ active }) => names(active).filter((task) => all.has(task)))
        const each = Math.floor(all.size / members.length)
        const extras = Math.min(
          all.size % members.length,
          had.filter((it) => it.length > each).length,
        )
        const keepable = had.reduce((sum, tasks) => sum + Math.min(tasks.length, each), extras)
        const kept = after.flatMap((it, at) => names(it.active).filter((t) => had[at]?.includes(t)))
        expect(kept.length, `seed ${seed}`).toBe(keepable)
        members = after
      }
    }
  })

  it('splits each subtopology when a second instance joins, as Apache Kafka does', () => {
    const first = assigned([fresh('a')], shape(-2, 2), 1)
    const both = assigned([...first, fresh('b')], shape(-2, 2), 1)
    expect(both.map(({ active, standby }) => [names(active), names(standby)])).toEqual([
      [['0_0', '1_0'], ['1_1']],
      [['0_1', '1_1'], ['1_0']],
    ])
  })

  it('spreads few tasks over the instances, not over the threads of one', () => {
    const members = assigned(['a', 'a', 'a', 'b', 'b', 'b'].map(fresh), shape(2), 0)
    expect(members.filter((it) => it.active.size > 0).map((it) => it.processId)).toEqual(['a', 'b'])
  })

  it('gives the task of a lost instance to its standby', () => {
    const before = assigned(['a', 'b', 'c', 'd'].map(fresh), shape(4), 1)
    for (const lost of before) {
      const rest = before.filter((member) => member !== lost)
      const [task = ''] = names(lost.active)
      const heir = assigned(rest, shape(4), 1).findIndex((it) => names(it.active).includes(task))
      expect(heir).toBe(rest.findIndex(({ standby }) => names(standby).includes(task)))
    }
  })

  it('gives restarted instances the tasks whose newest state they report (KAFKA-20719)', () => {
    const reporting = (processId: string, ...offsets: number[]) => ({
      ...fresh(processId),
      offsets: offsets.map((offset, partition) => ({ subtopologyId: '0', partition, offset })),
    })
    // One thread reports for the whole directory.
    const members = [
      reporting('a', 5, 5, 9, 9, 7),
      fresh('a'),
      reporting('b', 9, 9, 5, 5),
      fresh('b'),
    ]
    const tasks = assigned(members, shape(4), 0).flatMap(({ active }) => names(active))
    expect(tasks).toEqual(['0_2', '0_3', '0_0', '0_1'])
  })

  it('returns the same objects if nothing has changed', () => {
    const members = assigned(['a', 'b', 'c'].map(fresh), shape(6, -3), 1)
    assignSticky(members, shape(6, -3), 1).forEach((target, index) => {
      expect(target.active).toBe(members[index]?.active)
      expect(target.standby).toBe(members[index]?.standby)
    })
  })

  it('assigns 10,000 tasks with two standbys to 500 members', () => {
    const subtopologies = shape(...Array.from({ length: 100 }, () => 100))
    const members = Array.from({ length: 500 }, (_, index) => fresh(`p${index % 125}`))
    const first = assigned(members.slice(0, 400), subtopologies, 2)
    expectSound(assigned([...first, ...members.slice(400)], subtopologies, 2), subtopologies, 2)
  })
})
