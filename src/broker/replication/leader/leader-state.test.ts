import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { errorCodes } from '#kafka/protocol'
import { byDepth } from '../../../../test/harness/depth.ts'
import type { IsrProposal } from './isr.ts'
import { LeaderState } from './leader-state.ts'
import type { BrokerLookup, LeaderAssignment } from './leader-state.ts'

const LAG_MS = 1_000
const assignment: LeaderAssignment = {
  leaderEpoch: 5,
  partitionEpoch: 10,
  replicas: [1, 2, 3],
  isr: [1, 2, 3],
}
const allActive: BrokerLookup = {
  epochOf: (id) => 100 + id,
  isActive: () => true,
  isOnProbation: () => false,
}

function leaderOf(
  overrides: Partial<LeaderAssignment> = {},
  epochStart = 0,
  brokers = allActive,
  minIsr = 1,
): LeaderState {
  return new LeaderState(1, { ...assignment, ...overrides }, minIsr, epochStart, brokers, 0)
}

function fetchOf(nodeId: number, fetchOffset: number, brokerEpoch = 100 + nodeId) {
  return { nodeId, fetchOffset, brokerEpoch, logStart: 0, connection: allActive }
}

function ends(logEnd: number, highWatermark = 0, ackedEnd = logEnd) {
  return { logEnd, ackedEnd, highWatermark }
}

describe("the leader's assertions", () => {
  test('stop a commit that a member of the ISR, or a joining one, has not acknowledged', () => {
    const state = leaderOf({ isr: [1, 2] })
    state.recordFollowerFetch(fetchOf(2, 8), 9, 0)
    state.recordFollowerFetch(fetchOf(3, 5), 9, 0)
    state.assertCanCommit(8, 9)
    expect(() => state.assertCanCommit(9, 9)).toThrow('in-sync replica 2 has log end offset 8')
    expect(() => state.assertCanCommit(8, 7)).toThrow('before the leader has written')
    state.maybeExpandIsr(3, 5)
    expect(() => state.assertCanCommit(8, 9)).toThrow('in-sync replica 3 has log end offset 5')
    expect(() => leaderOf({ isr: [1] }, 0, allActive, 2).assertCanCommit(1, 1)).toThrow('fewer')
  })

  test('stop a proposal that adds a replica too early, or removes the leader', () => {
    const state = leaderOf({ isr: [1, 2] })
    state.recordFollowerFetch(fetchOf(3, 5), 9, 0)
    const proposal = state.maybeExpandIsr(3, 5) as IsrProposal
    state.assertSafeProposal(proposal, 5)
    expect(() => state.assertSafeProposal(proposal, 6)).toThrow('Replica 3 cannot join')
    expect(() => state.assertSafeProposal({ ...proposal, isr: [2] }, 5)).toThrow('Only a handover')
  })

  test('tolerate an ISR from the controller that lacks the leader and has an unknown replica', () => {
    const state = leaderOf({ isr: [2, 9] })
    const proposal = state.maybeShrinkIsr(0, 0, LAG_MS) as IsrProposal
    expect(proposal.isr).toEqual([2])
    expect(() => state.assertSafeProposal(proposal, 0)).not.toThrow()
  })
})

describe('the time until which the followers have confirmed their leader', () => {
  test('is when the leader answered the last fetch but one of the slowest follower', () => {
    const state = leaderOf()
    for (const nodeId of [2, 3]) state.recordFollowerFetch(fetchOf(nodeId, 0), 0, 100)
    expect(state.leadershipConfirmedMs).toBe(-Infinity)
    state.recordDelayedFetchRead(fetchOf(2, 0), 600)
    state.recordFollowerFetch(fetchOf(2, 0), 0, 20_000)
    state.recordFollowerFetch(fetchOf(3, 0), 0, 20_000)
    expect(state.leadershipConfirmedMs).toBe(100)
    state.recordFollowerFetch(fetchOf(3, 0), 0, 20_001)
    expect(state.leadershipConfirmedMs).toBe(600)
  })

  test('does not advance with the first fetch on a new connection, which may have been delayed', () => {
    const state = leaderOf({ isr: [1, 2] })
    state.recordFollowerFetch(fetchOf(2, 0), 0, 100)
    const other = { ...fetchOf(2, 0), connection: {} }
    state.recordFollowerFetch(other, 0, 101)
    state.recordDelayedFetchRead(fetchOf(2, 0), 500)
    expect(state.leadershipConfirmedMs).toBe(-Infinity)
    state.recordFollowerFetch(other, 0, 700)
    expect(state.leadershipConfirmedMs).toBe(101)
  })
})

describe('the high watermark', () => {
  test('waits for all members of the ISR', () => {
    const state = leaderOf()
    expect(state.computeHighWatermark(ends(10), 0, LAG_MS)).toBe(0)
    state.recordFollowerFetch(fetchOf(2, 8), 10, 0)
    expect(state.computeHighWatermark(ends(10), 0, LAG_MS)).toBe(0)
    state.recordFollowerFetch(fetchOf(3, 6), 10, 0)
    expect(state.computeHighWatermark(ends(10), 0, LAG_MS)).toBe(6)
    expect(state.computeHighWatermark(ends(10, 7), 0, LAG_MS)).toBe(7)
    expect(state.computeHighWatermark(ends(10, 0, 5), 0, LAG_MS)).toBe(5)
  })

  test('ignores a lagging replica outside the ISR, but waits for one that is about to join', () => {
    const state = leaderOf({ isr: [1, 2] })
    state.recordFollowerFetch(fetchOf(2, 10), 10, 5_000)
    expect(state.computeHighWatermark(ends(10), 5_000, LAG_MS)).toBe(10)
    state.recordFollowerFetch(fetchOf(3, 4), 10, 5_000)
    expect(state.computeHighWatermark(ends(10), 5_000, LAG_MS)).toBe(10)
    state.recordFollowerFetch(fetchOf(3, 9), 9, 5_000)
    expect(state.computeHighWatermark(ends(10), 5_000, LAG_MS)).toBe(9)
    expect(state.computeHighWatermark(ends(10), 7_000, LAG_MS)).toBe(10)
  })

  test('does not wait for a joining replica that is fenced or has another broker epoch', () => {
    for (const brokers of [{ ...allActive, isActive: (id: number) => id !== 3 }, allActive]) {
      const state = leaderOf({ isr: [1, 2] }, 0, brokers)
      state.recordFollowerFetch(fetchOf(2, 10), 10, 0)
      state.recordFollowerFetch(fetchOf(3, 9, 200), 9, 0)
      expect(state.computeHighWatermark(ends(10), 0, LAG_MS)).toBe(10)
    }
  })

  test('does not advance below min.insync.replicas, which is capped at the replica count', () => {
    const state = leaderOf({ isr: [1] }, 0, allActive, 2)
    expect(state.isUnderMinIsr).toBe(true)
    expect(state.computeHighWatermark(ends(10), 0, LAG_MS)).toBe(0)
    const alone = leaderOf({ isr: [1], replicas: [1] }, 0, allActive, 2)
    expect(alone.isUnderMinIsr).toBe(false)
    expect(alone.computeHighWatermark(ends(10), 0, LAG_MS)).toBe(10)
  })

  test('counts a replica from the proposal to add it until its removal is committed (KIP-497)', () => {
    const state = leaderOf({ isr: [1, 2] })
    state.recordFollowerFetch(fetchOf(2, 10), 10, 0)
    state.recordFollowerFetch(fetchOf(3, 10), 10, 0)
    const joining = state.maybeExpandIsr(3, 0) as IsrProposal
    expect(joining.isr).toEqual([1, 2, 3])
    state.recordFollowerFetch(fetchOf(2, 20), 20, 90_000)
    expect(state.computeHighWatermark(ends(20, 10), 90_000, LAG_MS)).toBe(10)
    state.handleIsrResponse(joining, {
      errorCode: 0,
      leaderEpoch: 5,
      partitionEpoch: 11,
      isr: [1, 2, 3],
    })
    const leaving = state.maybeShrinkIsr(20, 90_000, LAG_MS) as IsrProposal
    expect(leaving).toMatchObject({ kind: 'shrink', isr: [1, 2], partitionEpoch: 11 })
    expect(state.computeHighWatermark(ends(20, 10), 90_000, LAG_MS)).toBe(10)
    state.handleIsrResponse(leaving, {
      errorCode: 0,
      leaderEpoch: 5,
      partitionEpoch: 12,
      isr: [1, 2],
    })
    expect(state.computeHighWatermark(ends(20, 10), 90_000, LAG_MS)).toBe(20)
  })
})

describe('a follower outside the ISR', () => {
  test('joins when it has reached the high watermark and the start of the leader epoch', () => {
    const state = leaderOf({ isr: [1, 2] }, 10)
    state.recordFollowerFetch(fetchOf(3, 9), 20, 0)
    expect(state.maybeExpandIsr(3, 5)).toBeNull()
    state.recordFollowerFetch(fetchOf(3, 11), 20, 0)
    expect(state.maybeExpandIsr(3, 12)).toBeNull()
    state.recordFollowerFetch(fetchOf(3, 12), 20, 0)
    expect(state.maybeExpandIsr(3, 12)).toMatchObject({ kind: 'expand', isr: [1, 2, 3] })
  })

  test('joins only after a fetch in this leader epoch with its current broker epoch (KIP-903)', () => {
    const state = leaderOf({ isr: [1, 2] })
    expect(state.maybeExpandIsr(3, 0)).toBeNull()
    expect(state.recordFollowerFetch(fetchOf(3, 20, 50), 20, 0)).toBe(
      errorCodes.NOT_LEADER_OR_FOLLOWER,
    )
    expect(state.maybeExpandIsr(3, 0)).toBeNull()
    state.recordFollowerFetch(fetchOf(3, 20, 200), 20, 0)
    expect(state.maybeExpandIsr(3, 0)).toBeNull()
    state.recordFollowerFetch(fetchOf(3, 20, -1), 20, 0)
    expect(state.maybeExpandIsr(3, 0)).not.toBeNull()
  })

  test('does not join while its broker is fenced or shutting down (KIP-841)', () => {
    const state = leaderOf({ isr: [1, 2] }, 0, {
      ...allActive,
      epochOf: () => 103,
      isActive: (id) => id !== 3,
    })
    state.recordFollowerFetch(fetchOf(3, 20), 20, 0)
    expect(state.maybeExpandIsr(3, 0)).toBeNull()
  })

  test('does not join while another ISR change is pending', () => {
    const state = leaderOf({ isr: [1] })
    state.recordFollowerFetch(fetchOf(2, 20), 20, 0)
    state.recordFollowerFetch(fetchOf(3, 20), 20, 0)
    expect(state.maybeExpandIsr(2, 0)).not.toBeNull()
    expect(state.maybeExpandIsr(3, 0)).toBeNull()
    expect(state.maybeShrinkIsr(20, 90_000, LAG_MS)).toBeNull()
  })

  test('loses its progress when it is removed from the replicas and added again', () => {
    const state = leaderOf({ isr: [1, 2] })
    state.recordFollowerFetch(fetchOf(3, 20), 20, 0)
    state.applyAssignment({ ...assignment, replicas: [1, 2], isr: [1, 2], partitionEpoch: 11 }, 0)
    expect(state.recordFollowerFetch(fetchOf(3, 20), 20, 0)).toBe(errorCodes.UNKNOWN_LEADER_EPOCH)
    state.applyAssignment({ ...assignment, isr: [1, 2], partitionEpoch: 12 }, 0)
    expect(state.maybeExpandIsr(3, 0)).toBeNull()
  })
})

describe('a follower in the ISR', () => {
  test('is removed when it has not caught up for replica.lag.time.max.ms', () => {
    const state = leaderOf()
    expect(state.maybeShrinkIsr(10, LAG_MS, LAG_MS)).toBeNull()
    state.recordFollowerFetch(fetchOf(2, 10), 10, 900)
    expect(state.maybeShrinkIsr(20, 1_500, LAG_MS)).toMatchObject({ kind: 'shrink', isr: [1, 2] })
  })

  test('stays if it is always slightly behind a busy leader', () => {
    const state = leaderOf({ isr: [1, 2], replicas: [1, 2] })
    for (let nowMs = 0, end = 0; nowMs < 10_000; nowMs += 100, end += 10) {
      // The follower always reaches the leader's log end as of its previous fetch.
      state.recordFollowerFetch(fetchOf(2, end), end + 10, nowMs)
      expect(state.maybeShrinkIsr(end + 10, nowMs, LAG_MS)).toBeNull()
    }
  })

  test('stays while it is at the log end, however old its last fetch is', () => {
    const state = leaderOf({ isr: [1, 2], replicas: [1, 2] })
    state.recordFollowerFetch(fetchOf(2, 10), 10, 0)
    expect(state.maybeShrinkIsr(10, 90_000, LAG_MS)).toBeNull()
    expect(state.maybeShrinkIsr(11, 90_000, LAG_MS)).toMatchObject({ isr: [1] })
  })
})

describe("the controller's response to an ISR proposal", () => {
  const proposed = (): { state: LeaderState; proposal: IsrProposal } => {
    const state = leaderOf({ isr: [1, 2] })
    state.recordFollowerFetch(fetchOf(3, 20), 20, 0)
    return { state, proposal: state.maybeExpandIsr(3, 0) as IsrProposal }
  }

  test.each([
    [errorCodes.INELIGIBLE_REPLICA, 'reverted', null],
    [errorCodes.OPERATION_NOT_ATTEMPTED, 'reverted', null],
    [errorCodes.FENCED_LEADER_EPOCH, 'awaitMetadata', 'pending'],
    [errorCodes.INVALID_UPDATE_VERSION, 'awaitMetadata', 'pending'],
    [errorCodes.INVALID_REQUEST, 'awaitMetadata', 'pending'],
    [errorCodes.NEW_LEADER_ELECTED, 'awaitMetadata', 'pending'],
    [errorCodes.UNKNOWN_TOPIC_ID, 'awaitMetadata', 'pending'],
    [errorCodes.NOT_CONTROLLER, 'retry', 'pending'],
    [errorCodes.REQUEST_TIMED_OUT, 'retry', 'pending'],
  ])('with error code %i has the outcome %s', (errorCode, verdict, pending) => {
    const { state, proposal } = proposed()
    expect(state.handleIsrResponse(proposal, { errorCode })).toBe(verdict)
    expect(state.isr.pending).toBe(pending === null ? null : proposal)
    expect(state.isr.isMaximalMember(3)).toBe(pending !== null)
    state.applyAssignment({ ...assignment, isr: [1, 2], partitionEpoch: 11 }, 0)
    expect(state.isr.pending).toBeNull()
  })

  test('does not change the ISR after newer metadata, or if it is of another leader epoch', () => {
    const { state, proposal } = proposed()
    state.applyAssignment({ ...assignment, isr: [1], partitionEpoch: 12 }, 0)
    const late = { errorCode: 0, leaderEpoch: 5, partitionEpoch: 11, isr: [1, 2, 3] } as const
    // The change was made, but a newer one has replaced it.
    expect(state.handleIsrResponse(proposal, late)).toBe('committed')
    expect(state.isr).toMatchObject({ committed: [1], partitionEpoch: 12 })
    const stale = { ...late, partitionEpoch: 10 }
    expect(state.handleIsrResponse(proposal, stale)).toBe('ignored')
    const other = proposed()
    expect(other.state.handleIsrResponse(other.proposal, { ...late, leaderEpoch: 6 })).toBe(
      'awaitMetadata',
    )
    expect(other.state.isr.committed).toEqual([1, 2])
  })

  test('counts as committed if the metadata has already shown the change', () => {
    const { state, proposal } = proposed()
    state.applyAssignment({ ...assignment, isr: [1, 2, 3], partitionEpoch: 11 }, 0)
    const answer = { errorCode: 0, leaderEpoch: 5, partitionEpoch: 11, isr: [1, 2, 3] } as const
    expect(state.handleIsrResponse(proposal, answer)).toBe('committed')
    expect(state.handleIsrResponse(proposal, { errorCode: errorCodes.NOT_CONTROLLER })).toBe(
      'ignored',
    )
  })

  test('commits the same ISR as the metadata that follows it', () => {
    const { state, proposal } = proposed()
    const answer = { errorCode: 0, leaderEpoch: 5, partitionEpoch: 11, isr: [1, 2, 3] } as const
    expect(state.handleIsrResponse(proposal, answer)).toBe('committed')
    state.applyAssignment({ ...assignment, isr: [1, 2, 3], partitionEpoch: 11 }, 0)
    expect(state.isr).toMatchObject({ committed: [1, 2, 3], partitionEpoch: 11 })
  })
})

test('the high watermark never passes a member of the maximal ISR, and never falls', async () => {
  type Event = { readonly node: number; readonly step: number; readonly kind: number }
  const events = fc.array(
    fc.record<Event>({
      node: fc.integer({ min: 2, max: 4 }),
      step: fc.integer({ min: 0, max: 8 }),
      kind: fc.integer({ min: 0, max: 5 }),
    }),
    { maxLength: 80 },
  )
  await fc.assert(
    fc.property(events, (all) => {
      const replicas = [1, 2, 3, 4]
      const state = leaderOf({ replicas, isr: [1, 2] }, 0, allActive, 2)
      const twin = {
        acked: new Map<number, number>(),
        isr: new Set([1, 2]),
        maybe: new Set<number>(),
      }
      let [logEnd, highWatermark, nowMs, partitionEpoch] = [0, 0, 0, 10]
      let proposal: IsrProposal | null = null
      for (const { node, step, kind } of all) {
        nowMs += step * 50
        if (kind === 0) logEnd += step
        if (kind === 1 || kind === 2) {
          const offset = Math.min(logEnd, (twin.acked.get(node) ?? 0) + step)
          twin.acked.set(node, offset)
          expect(state.recordFollowerFetch(fetchOf(node, offset), logEnd, nowMs)).toBe(0)
          proposal = state.maybeExpandIsr(node, highWatermark) ?? proposal
        }
        if (kind === 3) proposal = state.maybeShrinkIsr(logEnd, nowMs, LAG_MS) ?? proposal
        if (proposal?.kind === 'expand') for (const id of proposal.isr) twin.maybe.add(id)
        if (kind >= 4 && proposal !== null) {
          const isRefused = step % 3 === 0
          const isr = [...proposal.isr]
          if (!isRefused) twin.isr = new Set(isr)
          if (!isRefused) partitionEpoch += 1
          state.handleIsrResponse(
            proposal,
            isRefused
              ? { errorCode: errorCodes.INELIGIBLE_REPLICA }
              : { errorCode: 0, leaderEpoch: 5, partitionEpoch, isr },
          )
          twin.maybe.clear()
          proposal = null
        }
        const next = state.computeHighWatermark(ends(logEnd, highWatermark), nowMs, LAG_MS)
        expect(next).toBeGreaterThanOrEqual(highWatermark)
        expect(next).toBeLessThanOrEqual(logEnd)
        if (next > highWatermark) {
          expect(twin.isr.size).toBeGreaterThanOrEqual(2)
          for (const id of new Set([...twin.isr, ...twin.maybe])) {
            if (id !== 1) expect(twin.acked.get(id) ?? -1).toBeGreaterThanOrEqual(next)
          }
        }
        highWatermark = next
      }
    }),
    { numRuns: byDepth(30, 300, 900) },
  )
})

test('added replicas count for min.insync.replicas only while one may be eligible', () => {
  const moving = { ...assignment, replicas: [2, 3, 1], addingReplicas: [2, 3], isr: [1, 2] }
  const leader = leaderOf(moving, 0, allActive, 2)
  expect(leader.minIsr).toBe(1)
  const shrunk = { ...moving, isr: [1], partitionEpoch: moving.partitionEpoch + 1 }
  const proposal = leader.maybeShrinkIsr(1, 100, 1)
  // The response does not say who is eligible.
  if (proposal !== null) leader.handleIsrResponse(proposal, { ...shrunk, errorCode: 0 })
  expect(leader.isUnderMinIsr).toBe(true)
  leader.applyAssignment(shrunk, 100)
  expect(leader.isUnderMinIsr).toBe(false)
  leader.applyAssignment({ ...shrunk, elr: [2], partitionEpoch: shrunk.partitionEpoch + 1 }, 100)
  expect(leader.isUnderMinIsr).toBe(true)
})

describe('a replica outside the ISR may be elected', () => {
  test('while it joins', () => {
    const leader = leaderOf({ isr: [1, 2] })
    leader.recordFollowerFetch(fetchOf(3, 0), 0, 0)
    expect(leader.mayBeElected(3)).toBe(false)
    leader.maybeExpandIsr(3, 0)
    expect(leader.mayBeElected(3)).toBe(true)
  })

  test.each([
    [1, [], []],
    [2, [2, 3], []],
    [2, [2, 3], [2]],
  ])('with min.insync.replicas %i: %j before the metadata names %j', (minIsr, meanwhile, elr) => {
    const leader = leaderOf({ isr: [1, 2] }, 0, allActive, minIsr)
    const electable = () => [2, 3].filter((id) => leader.mayBeElected(id))
    const shrunk = { ...assignment, isr: [1], elr, partitionEpoch: 11 }
    const proposal = leader.maybeShrinkIsr(1, 100, 1) as IsrProposal
    leader.handleIsrResponse(proposal, { ...shrunk, errorCode: 0 })
    expect(electable()).toEqual(meanwhile)
    leader.applyAssignment(shrunk, 100)
    expect(electable()).toEqual(elr)
  })
})
