import { expect, test } from 'vitest'
import { betterPeerLog } from './log-comparison.ts'
import type { LogComparisonInput, PeerLog } from './log-comparison.ts'

const OWN = { lastEpoch: 3, logStart: 10, logEnd: 20, highWatermark: 15 }
const LONGER = { logEnd: 25 }
/** It parts from the own log at 17, with records of a later epoch. */
const FORKED = { lastEpoch: 4, logEnd: 18, commonPrefixEnd: 17 }
const EMPTY = { lastEpoch: -1, highWatermark: 0 }

test.each<[string, number | null, Array<Partial<PeerLog>>, Partial<LogComparisonInput>?]>([
  ['an equal log', null, [{}]],
  ['a shorter log', null, [{ logEnd: 19, commonPrefixEnd: 19 }]],
  ['a longer log of an older epoch', null, [{ lastEpoch: 2, logEnd: 99 }]],
  ['the longer of two longer logs', 3, [{ logEnd: 21 }, LONGER]],
  ['the later of two longer logs', 2, [{ lastEpoch: 4, logEnd: 21 }, LONGER]],
  ['an equal log that has deleted more', 2, [{ logStart: 12 }]],
  ['a longer log that has missed a deletion', null, [{ ...LONGER, logStart: 0 }]],
  [
    'a longer log that has missed a deletion, if records are missing',
    2,
    [{ ...LONGER, logStart: 0 }],
    { highestKnownLogEnd: 21 },
  ],
  ['a fork that is committed', 2, [{ ...FORKED, highWatermark: 18 }]],
  ['a fork from a tail that two replicas may have committed', null, [FORKED]],
  ['a fork that all the others have', 2, [FORKED, FORKED]],
  [
    'a fork that all the others have, if one replica commits alone',
    null,
    [FORKED, FORKED],
    { minIsr: 1 },
  ],
  ['a fork by the last leader', 2, [FORKED], { firstElectedEpoch: 6 }],
  [
    'a fork from a committed tail',
    null,
    [FORKED, FORKED],
    { localLog: { ...OWN, highWatermark: 18 } },
  ],
  ['an empty log', null, [{ ...EMPTY, logStart: 0, logEnd: 0 }]],
  ['an empty log that has deleted all of this one', 2, [{ ...EMPTY, logStart: 30, logEnd: 30 }]],
])(
  'an elected replica that finds %s hands over to broker %s',
  (_name, expected, changes, rest = {}) => {
    const peerLogs = changes.map((change, i) => ({
      ...OWN,
      commonPrefixEnd: 20,
      nodeId: i + 2,
      ...change,
    }))
    const usual = {
      localLog: OWN,
      peerLogs,
      highestKnownLogEnd: 0,
      firstElectedEpoch: 9,
      replicaCount: 3,
      minIsr: 2,
    }
    expect(betterPeerLog({ ...usual, ...rest })?.nodeId ?? null).toBe(expected)
  },
)
