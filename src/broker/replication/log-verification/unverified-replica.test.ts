import { describe, expect, test, vi } from 'vitest'
import type { ClusterImage, PartitionImage } from '#kafka/metadata'
import { UnverifiedReplica } from './unverified-replica.ts'

const TIMEOUT_MS = 9_000
const image = {
  leaderEpoch: 2,
  leaderRecovering: false,
  replicas: [1, 2],
  addingReplicas: [],
  removingReplicas: [],
} as unknown as PartitionImage
const cluster = { isActive: () => true, broker: () => ({ epoch: 7 }) } as unknown as ClusterImage

/** By default broker 2 has all that broker 1 has, and more: its log ends at 79. */
function elected(peer = {}) {
  const unverified = new UnverifiedReplica(1)
  unverified.onElected(image, 0)
  const probe = (localLogEnd: number): void => {
    const log = { lastEpoch: 0, logStart: 0, logEnd: 79, highWatermark: 20 }
    const result = { ...log, commonPrefixEnd: localLogEnd, ...peer }
    unverified.recordProbeResult(2, { result, brokerEpoch: 7, localLogEnd })
  }
  const decide = (logEnd: number, nowMs: number): string =>
    unverified.decide({
      image,
      cluster,
      localLog: { lastEpoch: 0, logStart: 0, logEnd, highWatermark: logEnd },
      flushedCommittedEndBeforeLoss: 0,
      minInsyncReplicas: 2,
      allowsUncleanElection: false,
      mayReuseLeaderEpoch: false,
      nowMs,
      firstControllerContactMs: 0,
      responseTimeoutMs: TIMEOUT_MS,
    }).kind
  return { probe, decide }
}

describe.for([
  ['a repair', 39],
  ['new damage', 29],
] as const)('if %s moves the end of an unverified replica that has probed', ([, logEnd]) => {
  test.for([100, 2 * TIMEOUT_MS])('after %i ms, it probes again and hands over', (nowMs) => {
    const { probe, decide } = elected()
    probe(33)
    expect([decide(33, 0), decide(logEnd, nowMs)]).toEqual(['handOver', 'probe'])
    expect(decide(logEnd, nowMs + TIMEOUT_MS - 1)).toBe('probe')
    probe(logEnd)
    expect(decide(logEnd, nowMs + TIMEOUT_MS)).toBe('handOver')
  })

  test('it waits for the longer log if its broker answers no more', () => {
    const { probe, decide } = elected()
    probe(33)
    const kinds = [decide(33, 0), decide(logEnd, 1), decide(logEnd, 1 + TIMEOUT_MS)]
    expect(kinds).toEqual(['handOver', 'probe', 'withdraw'])
  })
})

test.for([
  ['longer', {}],
  ['newer, equally long', { lastEpoch: 1, logEnd: 33, commonPrefixEnd: 10 }],
  ['newer, shorter', { lastEpoch: 1, logEnd: 25, commonPrefixEnd: 10 }],
] as const)(
  'an unverified replica waits for a %s log whose broker goes down in the handover',
  ([, peer]) => {
    const { probe, decide } = elected(peer)
    probe(33)
    expect(decide(33, 0)).toBe('handOver')
    using isActive = vi.spyOn(cluster, 'isActive')
    isActive.mockImplementation((id) => id === 1)
    expect(decide(33, TIMEOUT_MS)).toBe('withdraw')
  },
)
