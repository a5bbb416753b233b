import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { byDepth } from '../../../test/harness/depth.ts'
import { survival } from './survival.ts'
import type { FailureKind, Ground, Guard, Verdict } from './survival.ts'

interface Case {
  readonly guard: Guard
  readonly kind: FailureKind
  readonly hit: number
}

const KINDS: readonly FailureKind[] = ['process', 'power', 'disk']

/** Every combination for up to four replicas. */
function* cases(): Generator<Case> {
  for (const replicas of [1, 2, 3, 4]) {
    for (const acks of ['all', '1', '0'] as const) {
      for (let copies = 1; copies <= replicas; copies += 1) {
        for (const flushedBy of ['all', 'nobody'] as const) {
          for (const isUncleanAllowed of [false, true]) {
            const guard = { acks, replicas, copies, flushedBy, isUncleanAllowed }
            for (const kind of KINDS) {
              for (let hit = 1; hit <= replicas; hit += 1) yield { guard, kind, hit }
            }
          }
        }
      }
    }
  }
}

const ALL = [...cases()]

/** Sets of replicas as bits. The leader is replica 0. */
const LEADER = 1

function countOf(set: number): number {
  return set.toString(2).replaceAll('0', '').length
}

function* subsetsOf(set: number): Generator<number> {
  for (let subset = set; subset >= 0; subset -= 1) if ((subset & ~set) === 0) yield subset
}

function* replicasOf(set: number): Generator<number> {
  for (let one = 1; one <= set; one <<= 1) if ((set & one) !== 0) yield one
}

/** The dumb twin: every in-sync set, everybody who may have the record, every failure of that size, every next leader. */
function verdictOfWorlds({ guard, kind, hit }: Case): Verdict {
  const all = (1 << guard.replicas) - 1
  const ends = new Set<boolean>()
  for (const inSync of subsetsOf(all)) {
    if ((inSync & LEADER) === 0) continue
    if (guard.acks === 'all' && countOf(inSync) < guard.copies) continue
    for (const holders of holdersIn(guard, inSync)) {
      for (const dark of subsetsOf(all)) {
        if (countOf(dark) !== hit) continue
        for (const left of leftAfter(guard, kind, holders, dark)) {
          for (const leader of leadersAfter(guard, inSync, dark, all)) {
            ends.add((left & leader) !== 0)
          }
        }
      }
    }
  }
  if (!ends.has(false)) return 'kept'
  return ends.has(true) ? 'may lose' : 'lost'
}

function* holdersIn({ acks }: Guard, inSync: number): Generator<number> {
  for (const holders of subsetsOf(inSync)) {
    const has = acks === 'all' ? holders === inSync : acks === '0' || (holders & LEADER) !== 0
    if (has) yield holders
  }
}

/** Who still has the record. */
function* leftAfter(
  { flushedBy }: Guard,
  kind: FailureKind,
  holders: number,
  dark: number,
): Generator<number> {
  const lit = holders & ~dark
  if (kind === 'process') yield holders
  else if (kind === 'disk') yield lit
  else {
    const flushed = { all: holders, nobody: 0 }[flushedBy]
    // The kernel may have written back any of the others, or none.
    for (const lucky of subsetsOf(holders)) yield lit | (dark & (flushed | lucky) & holders)
  }
}

/** Who may lead afterwards. */
function leadersAfter(
  { isUncleanAllowed }: Guard,
  inSync: number,
  dark: number,
  all: number,
): Iterable<number> {
  const lit = all & ~dark
  if ((lit & LEADER) !== 0) return [LEADER]
  if ((lit & inSync) !== 0) return replicasOf(lit & inSync)
  // Nobody in sync lives: the partition waits for one of them, or takes whoever lives or comes back first.
  return replicasOf(isUncleanAllowed ? all : inSync)
}

describe('survival', () => {
  it('agrees with all possible histories, for every promise and failure', () => {
    for (const one of ALL) {
      const { verdict } = survival(one.guard, one.kind, one.hit)
      expect([one, verdict]).toEqual([one, verdictOfWorlds(one)])
    }
  })

  it('names every deciding setting: a change to any other leaves the verdict the same', async () => {
    const anyCase = fc.constantFrom(...ALL)
    await fc.assert(
      fc.property(anyCase, anyCase, (one, other) => {
        const { verdict, grounds } = survival(one.guard, one.kind, one.hit)
        const isNamed = (ground: Ground): boolean => grounds.includes(ground)
        const { guard } = one
        const changed: Guard = {
          ...guard,
          copies: isNamed('copies') ? guard.copies : Math.min(other.guard.copies, guard.replicas),
          flushedBy: isNamed('flush') ? guard.flushedBy : other.guard.flushedBy,
          isUncleanAllowed: isNamed('unclean')
            ? guard.isUncleanAllowed
            : other.guard.isUncleanAllowed,
        }
        const hit = isNamed('placement') ? one.hit : Math.min(other.hit, guard.replicas)
        expect(survival(changed, one.kind, hit).verdict).toBe(verdict)
      }),
      { numRuns: byDepth(300, 1500, 9000) },
    )
  })
})
